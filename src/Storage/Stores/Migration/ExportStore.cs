using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Secrets;

namespace MailCluster.Storage.Stores.Migration;

/// <param name="IsSuspended">The user's own state, whatever that of the tenant is.</param>
/// <param name="StorageOctets">The mailbox's own quota: null if it is inherited, and -1 for none.</param>
internal sealed record ExportedUser(
    MailboxId Mailbox, string LocalPart, bool IsSuspended, long? StorageOctets,
    (ScramKeys? Keys, string? Hash, string? Problem) Password, string? Name);

/// <summary>The reads that only an export needs.</summary>
internal sealed class ExportStore(ISqlEngine engine)
{
    private const long PageRows = 1000;

    private static readonly CredentialQuery<ExportedUser> Users = CredentialQuery.Select("FROM account a", DeclareUser);

    /// <param name="only">The one account to list, or null for all of the domain's.</param>
    public async IAsyncEnumerable<ExportedUser> ListUsersAsync(
        DomainRecord domain, AccountId? only, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var users = Users.With(engine.Secrets);
        for (var after = ""; ;)
        {
            var page = await engine.ReadAsync(
                session => only is { } account
                    ? session.ListAsync(users.Append("WHERE id = $1 AND domain = $2"), account.Value, domain.Id.Value)
                    : session.ListAsync(
                        users.Append("WHERE domain = $1 AND folded > $2 ORDER BY folded LIMIT $3"), domain.Id.Value,
                        after, PageRows),
                cancellationToken).ConfigureAwait(false);
            foreach (var user in page)
            {
                yield return user;
            }

            if (page.Length < PageRows)
            {
                yield break;
            }

            after = Folded.LocalPart(page[^1].LocalPart);
        }
    }

    public ValueTask<ImmutableArray<DomainRecord>> ListDomainsAsync(
        TenantId tenant, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.ListAsync(
            "SELECT id, name FROM domain WHERE tenant = $1 ORDER BY folded",
            row => new DomainRecord(new(row.Number(0)), tenant, row.Text(1)), tenant.Value),
        cancellationToken);

    /// <param name="only">The one account to count, or null for all of the tenant's.</param>
    public async ValueTask<(long Mailboxes, long Messages, long Octets)> CountAsync(
        TenantId tenant, AccountId? only, CancellationToken cancellationToken) => (await engine.ReadAsync(
        session => session.ListAsync(
            "SELECT count(DISTINCT a.id), CAST(coalesce(sum(f.messages), 0) AS bigint), "
            + "CAST(coalesce(sum(f.octets), 0) AS bigint) FROM account a JOIN folder f ON f.mailbox = a.id "
            + $"WHERE a.{(only is null ? "tenant" : "id")} = $1",
            static row => (row.Number(0), row.Number(1), row.Number(2)), only?.Value ?? tenant.Value),
        cancellationToken).ConfigureAwait(false))[0];

    /// <summary>Counts the messages whose loss is confirmed.</summary>
    /// <param name="only">The one account to count, or null for all of the tenant's.</param>
    public async ValueTask<long> CountLostAsync(TenantId tenant, AccountId? only, CancellationToken cancellationToken)
    {
        const string Count = """
            SELECT count(*) FROM message m WHERE m.body IN (SELECT body FROM body_fault WHERE lost IS NOT NULL
                UNION SELECT t.body FROM body_fault f JOIN body_tail t ON t.source = f.body WHERE f.lost IS NOT NULL)
            AND (SELECT a.tenant FROM account a WHERE a.id = m.mailbox) = $1 AND $2 IN (0, m.mailbox + 0)
            """;
        var count = await engine.ReadAsync(
            session => session.NumberAsync(Count, tenant.Value, only?.Value ?? 0), cancellationToken)
            .ConfigureAwait(false);
        return count ?? 0;
    }

    /// <summary>Returns the POP3 unique-ids that came from another server, by message number.</summary>
    public async ValueTask<Dictionary<long, string>> ListForeignUniqueIdsAsync(
        MailboxId mailbox, CancellationToken cancellationToken) => (await engine.ReadAsync(
        session => session.ListAsync(
            "SELECT number, foreign_unique_id FROM message WHERE mailbox = $1 AND foreign_unique_id IS NOT NULL",
            static row => (row.Number(0), row.Text(1)), mailbox.Value),
        cancellationToken).ConfigureAwait(false)).ToDictionary();

    private static Func<ISqlRow, SecretProtector, ExportedUser> DeclareUser(SqlFields fields)
    {
        var id = fields.Number("id");
        var localPart = fields.Text("local_part");
        var isSuspended = fields.Flag("CAST(suspended AS integer)");
        var storage = fields.NumberOrNull("storage_octets");
        var keys = new KeyFields(fields);
        var hash = fields.TextOrNull("foreign_hash");
        var name = fields.TextOrNull("display_name");
        return (row, secrets) =>
        {
            var reader = new CredentialReader(row, secrets);
            var password = (reader.Keys(keys), reader.Text(CredentialColumn.ImportedHash, hash), reader.Problem);
            return new(new(id(row)), localPart(row), isSuspended(row), storage(row), password, name(row));
        };
    }
}
