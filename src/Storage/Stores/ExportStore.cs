using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Secrets;

namespace MailCluster.Storage.Stores;

/// <param name="IsSuspended">The user's own state, whatever that of the tenant is.</param>
/// <param name="StorageOctets">The mailbox's own quota: null if it is inherited, and -1 for none.</param>
internal sealed record ExportedUser(
    MailboxId Mailbox, string LocalPart, bool IsSuspended, long? StorageOctets,
    (ScramKeys? Keys, string? Hash, string? Problem) Password, string? Name);

/// <summary>The reads that only an export needs.</summary>
internal sealed class ExportStore(ISqlEngine engine)
{
    private const long PageRows = 1000;

    private const string Users =
        "SELECT id, local_part, CAST(suspended AS integer), storage_octets, salt, iterations, stored_key, server_key, "
        + "foreign_hash, display_name FROM account WHERE ";

    /// <param name="only">The one account to list, or null for all of the domain's.</param>
    public async IAsyncEnumerable<ExportedUser> ListUsersAsync(
        DomainRecord domain, AccountId? only, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        for (var after = ""; ;)
        {
            var page = await engine.ReadAsync(
                session => only is { } account
                    ? session.ListAsync(Users + "id = $1 AND domain = $2", Read, account.Value, domain.Id.Value)
                    : session.ListAsync(
                        Users + "domain = $1 AND folded > $2 ORDER BY folded LIMIT $3", Read, domain.Id.Value, after,
                        PageRows),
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

    /// <summary>Returns the POP3 unique-ids that came from another server, by message number.</summary>
    public async ValueTask<Dictionary<long, string>> ListForeignUniqueIdsAsync(
        MailboxId mailbox, CancellationToken cancellationToken) => (await engine.ReadAsync(
        session => session.ListAsync(
            "SELECT number, foreign_unique_id FROM message WHERE mailbox = $1 AND foreign_unique_id IS NOT NULL",
            static row => (row.Number(0), row.Text(1)), mailbox.Value),
        cancellationToken).ConfigureAwait(false)).ToDictionary();

    private (ScramKeys? Keys, string? Hash, string? Problem) ReadPassword(ISqlRow row)
    {
        var credentials = new CredentialReader(row, engine.Secrets);
        return (credentials.Keys(4), credentials.Text(CredentialColumn.ImportedHash, 8), credentials.Problem);
    }

    private ExportedUser Read(ISqlRow row) => new(
        new(row.Number(0)), row.Text(1), row.Number(2) != 0, row.NumberOrNull(3),
        ReadPassword(row), row.IsNull(9) ? null : row.Text(9));
}
