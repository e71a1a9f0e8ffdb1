using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Storage.History;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Domains;
using MailCluster.Storage.Stores.Migration;

namespace MailCluster.Storage.Stores.Mailboxes;

/// <summary>Removes, restores and erases users and domains, and lists removed messages (decision 31).</summary>
/// <param name="erasedBodiesAge">See <see cref="AccountEraser"/>.</param>
internal sealed class RemovedStore(
    ISqlEngine engine, RemovedKeeping keeping, TimeProvider time, TimeSpan erasedBodiesAge = default) : IRemovedStore
{
    /// <summary>
    /// If removed users are not kept, a removal erases up to this many immediately. The sweeper does the rest.
    /// </summary>
    private const int ErasedAtOnceMax = 100;

    // If another tenant now owns the domain, its former users cannot be restored or shown (invariant I9).
    private const string ListAccounts =
        "SELECT id, local_part || '@' || removed_from, removed FROM account a WHERE removed >= 0 AND removed_from = $1 "
        + "AND NOT EXISTS (SELECT 1 FROM domain d WHERE d.folded = $1 AND d.tenant <> -a.tenant) "
        + "ORDER BY removed DESC, id DESC LIMIT $2";

    private const string MarkErasing =
        "UPDATE account SET removed = $3 WHERE removed IS NOT NULL AND removed_from = $1 AND folded = $2 || '/' || id "
        + "RETURNING id";

    private const string FindDueDomain = "SELECT id FROM removed_domain WHERE removed <= $1 LIMIT 1";

    private const string FindDueFolder = "SELECT mailbox FROM removed_folder WHERE removed <= $1 LIMIT 1";

    private const string ForgetFolders = "DELETE FROM removed_folder WHERE mailbox = $1 AND removed <= $2";

    /// <summary>
    /// A deleted folder is dated by the database's clock and its messages by a node's, which may differ.
    /// </summary>
    private static readonly TimeSpan s_clockTolerance = TimeSpan.FromHours(1);

    private readonly AccountEraser _eraser = new(engine, time, erasedBodiesAge);

    private bool KeepsAccounts => keeping.AccountsFor > TimeSpan.Zero;

    /// <summary>The value of account.removed for an account that is removed now.</summary>
    private long RemovalTime => KeepsAccounts ? time.GetUtcNow().ToUnixTimeMilliseconds() : AccountEraser.Erasing;

    public ValueTask<ImmutableArray<RemovedMessage>> ListMessagesAsync(
        MailboxId mailbox, MessageNumber after, int limit, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => RemovedMessageReads.ListAsync(session, mailbox, after, limit), cancellationToken);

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

                await RemovedAccounts.HideAsync(
                    session, new(found.Domain, found.Tenant, found.DomainName), [found.Id.Value], RemovalTime)
                    .ConfigureAwait(false);
                DirectorySession.Announce(session, ChangeNotice.OfMember(found.Tenant, localPart, domain));
                return (DirectoryChange.Done, [found.Id.Value]);
            },
            cancellationToken);

    public Task<DirectoryChange> RemoveDomainAsync(
        string domain, bool withUsers, CancellationToken cancellationToken) =>
        RemoveAsync(domain, session => RemoveDomainAsync(session, domain, withUsers), cancellationToken);

    public Task<DirectoryChange> RestoreAccountAsync(
        string localPart, string domain, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.OfDomain(domain), default(ChangeNotice),
            session => RemovedAccounts.RestoreAsync(session, localPart, domain, RemovalTime), cancellationToken);

    public async Task<int> EraseAccountsAsync(string localPart, string domain, CancellationToken cancellationToken)
    {
        var accounts = await engine.ChangeAsync(
            DirectoryScope.OfDomain(domain),
            session => session.NumbersAsync(
                MarkErasing, Folded.Domain(domain), Folded.LocalPart(localPart), AccountEraser.Erasing),
            static _ => default, cancellationToken).ConfigureAwait(false);
        await _eraser.EraseAsync(accounts, cancellationToken).ConfigureAwait(false);
        return accounts.Length;
    }

    /// <summary>
    /// Erases the removed users, domains and folder names that have expired, and finishes interrupted erasures.
    /// </summary>
    /// <returns>True if there may be more after this one transaction.</returns>
    public async Task<bool> SweepBatchAsync(CancellationToken cancellationToken)
    {
        var now = time.GetUtcNow();
        var before = await ErasurePause.FindDueTimeAsync(engine, now, keeping.AccountsFor, cancellationToken)
            .ConfigureAwait(false);
        if (await _eraser.EraseDueBatchAsync(before, cancellationToken).ConfigureAwait(false))
        {
            return true;
        }

        if (await FindAsync(FindDueDomain).ConfigureAwait(false) is { } domain)
        {
            _ = await engine.ChangeAsync(
                DirectoryScope.Host,
                session => RemovedDomains.EraseAsync(session, domain), static _ => default, cancellationToken)
                .ConfigureAwait(false);
            return true;
        }

        before = (now - keeping.MessagesFor - s_clockTolerance).ToUnixTimeMilliseconds();
        if (await FindAsync(FindDueFolder).ConfigureAwait(false) is { } mailbox)
        {
            _ = await engine.WriteAsync(session => session.RunAsync(ForgetFolders, mailbox, before), cancellationToken)
                .ConfigureAwait(false);
            return true;
        }

        return await new FormerUserStore(engine).SweepBatchAsync(now, cancellationToken).ConfigureAwait(false);

        ValueTask<long?> FindAsync(string sql) =>
            engine.ReadAsync(session => session.NumberAsync(sql, before), cancellationToken);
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

        var removed = RemovalTime;
        var accounts = await session.NumbersAsync("SELECT id FROM account WHERE domain = $1", found.Id.Value)
            .ConfigureAwait(false);
        await RemovedAccounts.HideAsync(session, found, accounts.Sort(), removed).ConfigureAwait(false);
        await RemovedDomains.HideAsync(session, found, removed).ConfigureAwait(false);
        if (!KeepsAccounts)
        {
            _ = await RemovedDomains.EraseAsync(session, found.Id.Value).ConfigureAwait(false);
        }

        DirectorySession.Announce(session, ChangeNotice.OfDomain(domain, Topics.Directory | Topics.Limits));
        return (DirectoryChange.Done, accounts);
    }

    private async Task<DirectoryChange> RemoveAsync(
        string domain, Func<ISqlSession, ValueTask<(DirectoryChange Change, ImmutableArray<long> Accounts)>> remove,
        CancellationToken cancellationToken)
    {
        var (change, accounts) = await engine.ChangeAsync(
            DirectoryScope.OfDomain(domain), remove, static _ => default, cancellationToken).ConfigureAwait(false);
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
