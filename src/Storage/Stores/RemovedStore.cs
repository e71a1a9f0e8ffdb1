using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Text;

namespace MailCluster.Storage.Stores;

/// <summary>
/// Removes, restores and erases users, and lists removed messages. A removed message has the negative id of its
/// mailbox, and a removed account has the negative ids of its domain and tenant (decision 31).
/// </summary>
internal sealed class RemovedStore(ISqlEngine engine, RemovedKeeping keeping, TimeProvider time) : IRemovedStore
{
    /// <summary>If removed users are not kept, a removal erases this many at once. The sweeper does the rest.</summary>
    private const int ErasedAtOnceMax = 100;

    // The id in the folded name keeps removed accounts of the same name apart.
    private const string HideAccounts =
        "UPDATE account SET removed = $1, removed_from = $2, domain = -domain, tenant = -tenant, "
        + "folded = folded || '/' || id WHERE ";

    private const string FindAccount =
        "SELECT id FROM account WHERE removed >= 0 AND removed_from = $1 AND folded = $2 || '/' || id AND tenant = $3 "
        + "ORDER BY removed DESC, id DESC LIMIT 1";

    private const string ShowAccount =
        "UPDATE account SET domain = $1, tenant = -tenant, folded = $2, removed = NULL, removed_from = NULL, "
        + "credential_version = credential_version + 1 WHERE id = $3";

    private const string ListAccounts =
        "SELECT id, local_part || '@' || removed_from, removed FROM account WHERE removed >= 0 AND "
        + "removed_from = $1 ORDER BY removed DESC, id DESC LIMIT $2";

    private const string MarkErasing =
        "UPDATE account SET removed = $3 WHERE removed IS NOT NULL AND removed_from = $1 AND folded = $2 || '/' || id "
        + "RETURNING id";

    private const string ListMessages =
        "SELECT number, body, octets, wire_octets, traits, internal_date, removed FROM message WHERE mailbox = $1 "
        + "AND number > $2 ORDER BY number LIMIT $3";

    private readonly AccountEraser _eraser = new(engine, time);

    private bool KeepsAccounts => keeping.AccountsFor > TimeSpan.Zero;

    /// <summary>The value of account.removed for an account that is removed now.</summary>
    private long RemovalTime => KeepsAccounts ? time.GetUtcNow().ToUnixTimeMilliseconds() : AccountEraser.Erasing;

    public ValueTask<ImmutableArray<RemovedMessage>> ListMessagesAsync(
        MailboxId mailbox, MessageNumber after, int limit, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.ListAsync(
                ListMessages,
                static row => new RemovedMessage(
                    new(row.Number(0)), new(row.Number(1)), (uint)row.Number(2), (uint)row.Number(3),
                    (MessageTraits)row.Number(4), row.Time(5), row.Time(6)),
                -mailbox.Value, after.Value, limit),
            cancellationToken);

    public Task ForgetMessagesAsync(
        MailboxId mailbox, ImmutableArray<MessageNumber> numbers, CancellationToken cancellationToken) =>
        engine.WriteAsync(
            async session =>
            {
                var bodies = await session.ListAsync(
                    "DELETE FROM message WHERE mailbox = $1 AND number = ANY ($2) RETURNING body, removed",
                    static row => (row.Number(0), row.Number(1)), -mailbox.Value,
                    numbers.Select(static number => number.Value).ToArray()).ConfigureAwait(false);
                await AccountEraser.MarkUnreferencedAsync(session, bodies).ConfigureAwait(false);
                return bodies.Length;
            },
            cancellationToken);

    public ValueTask<ImmutableArray<RemovedAccount>> ListAccountsAsync(
        string domain, int limit, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.ListAsync(
                ListAccounts, static row => new RemovedAccount(new(row.Number(0)), row.Text(1), row.Time(2)),
                Folded.Domain(domain), limit),
            cancellationToken);

    public Task<DirectoryChange> RemoveAccountAsync(
        string localPart, string domain, CancellationToken cancellationToken) =>
        RemoveAsync(
            domain,
            async session =>
            {
                if (await session.FindAccountAsync(localPart, domain).ConfigureAwait(false) is not { } found)
                {
                    return (DirectoryChange.NotFound, []);
                }

                _ = await session.RunAsync(HideAccounts + "id = $3", RemovalTime, Folded.Domain(domain), found.Id.Value)
                    .ConfigureAwait(false);
                return (DirectoryChange.Done, [found.Id.Value]);
            },
            cancellationToken);

    public Task<DirectoryChange> RemoveDomainAsync(
        string domain, bool withUsers, CancellationToken cancellationToken) =>
        RemoveAsync(domain, session => RemoveDomainAsync(session, domain, withUsers), cancellationToken);

    public Task<DirectoryChange> RestoreAccountAsync(
        string localPart, string domain, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            new ChangeNotice(domain, Limits: true), session => RestoreAsync(session, localPart, domain),
            cancellationToken);

    public async Task<int> EraseAccountsAsync(string localPart, string domain, CancellationToken cancellationToken)
    {
        var accounts = await engine.ChangeAsync(
            session => session.NumbersAsync(
                MarkErasing, Folded.Domain(domain), Folded.LocalPart(localPart), AccountEraser.Erasing),
            static _ => default, cancellationToken).ConfigureAwait(false);
        await _eraser.EraseAsync(accounts, cancellationToken).ConfigureAwait(false);
        return accounts.Length;
    }

    /// <summary>Erases the users whose time is over, and finishes erasures that were interrupted.</summary>
    public Task SweepAsync(CancellationToken cancellationToken) =>
        _eraser.EraseDueAsync((time.GetUtcNow() - keeping.AccountsFor).ToUnixTimeMilliseconds(), cancellationToken);

    private static async ValueTask<DirectoryChange> RestoreAsync(ISqlSession session, string localPart, string domain)
    {
        if (await session.FindDomainAsync(domain).ConfigureAwait(false) is not { } found
            || await session.NumberAsync(
                FindAccount, Folded.Domain(domain), Folded.LocalPart(localPart), -found.Tenant.Value)
                .ConfigureAwait(false) is not { } account)
        {
            return DirectoryChange.NotFound;
        }

        if (await session.IsTakenAsync(found.Id, localPart).ConfigureAwait(false))
        {
            return DirectoryChange.AlreadyExists;
        }

        return await session.UsersLeftAsync(found.Tenant).ConfigureAwait(false) <= 0
            ? DirectoryChange.Conflict
            : await session.ChangeRowAsync(ShowAccount, found.Id.Value, Folded.LocalPart(localPart), account)
                .ConfigureAwait(false);
    }

    private async ValueTask<(DirectoryChange, ImmutableArray<long>)> RemoveDomainAsync(
        ISqlSession session, string domain, bool withUsers)
    {
        if (await session.FindDomainAsync(domain).ConfigureAwait(false) is not { } found)
        {
            return (DirectoryChange.NotFound, []);
        }

        if (!withUsers && await session.NumberAsync(
            "SELECT id FROM account WHERE domain = $1 AND folded <> $2 LIMIT 1", found.Id.Value, ImportPlan.Postmaster)
            .ConfigureAwait(false) is not null)
        {
            return (DirectoryChange.Conflict, []);
        }

        var folded = Folded.Domain(domain);
        var accounts = await session.NumbersAsync(
            HideAccounts + "domain = $3 RETURNING id", RemovalTime, folded, found.Id.Value).ConfigureAwait(false);
        _ = await session.RunAsync("DELETE FROM domain WHERE id = $1", found.Id.Value).ConfigureAwait(false);

        // Both forms of an internationalized name may exist as domains. They share the rows that go by name.
        var sharesName = DomainName.OtherForm(folded) is { } other
            && await session.FindDomainAsync(other).ConfigureAwait(false) is not null;
        foreach (var table in OwnedTables.OfDomain.Where(table => !(table.IsByName && sharesName)))
        {
            _ = await session.RunAsync(
                $"DELETE FROM {table.Name} WHERE domain = $1",
                table.IsByName ? DomainName.ToAscii(folded) : found.Id.Value).ConfigureAwait(false);
        }

        return (DirectoryChange.Done, accounts);
    }

    private async Task<DirectoryChange> RemoveAsync(
        string domain, Func<ISqlSession, ValueTask<(DirectoryChange Change, ImmutableArray<long> Accounts)>> remove,
        CancellationToken cancellationToken)
    {
        var (change, accounts) = await engine.ChangeAsync(
            remove, result => result.Change == DirectoryChange.Done ? new(domain, Limits: true) : default,
            cancellationToken).ConfigureAwait(false);
        if (!KeepsAccounts)
        {
            try
            {
                await _eraser.EraseAsync([.. accounts.Take(ErasedAtOnceMax)], cancellationToken).ConfigureAwait(false);
            }
            catch (StoreUnavailableException)
            {
                // The removal is committed. The sweeper erases what is left.
            }
        }

        return change;
    }
}
