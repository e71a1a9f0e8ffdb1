using MailCluster.Actors.Sharing;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sharing;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Accounts.References;

namespace MailCluster.Storage.Stores.Sharing;

/// <summary>Adds shared mailboxes, and turns users into shared mailboxes and back.</summary>
internal sealed class SharedMailboxStore(ISqlEngine engine, TimeProvider time)
{
    private const int LockAttemptsMax = 20;

    private const string SetShared = """
        UPDATE account SET is_shared = $3, was_personal = $3, credential_version = credential_version + 1
        WHERE id = $1 AND tenant = $2 AND is_shared <> $3
        """;

    /// <returns>Conflict if the tenant has reached its user limit.</returns>
    public Task<DirectoryChange> AddAsync(
        DomainRecord domain, string localPart, string? name, Party by, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(domain).Adding(1), ChangeNotice.OfAddress($"{localPart}@{domain.Name}"),
            async session =>
            {
                if (await session.FindDomainAsync(domain.Name).ConfigureAwait(false) is not { } found
                    || found.Tenant != domain.Tenant)
                {
                    return DirectoryChange.NotFound;
                }

                if (await session.IsNameInUseAsync(found.Id, localPart).ConfigureAwait(false))
                {
                    return DirectoryChange.AlreadyExists;
                }

                if (await session.UsersLeftAsync(found.Tenant).ConfigureAwait(false) < 1)
                {
                    return DirectoryChange.Conflict;
                }

                await session.InsertAccountsAsync(found, [new(localPart, DisplayName: name)], by, time.GetUtcNow())
                    .ConfigureAwait(false);
                return await session.ChangeRowAsync(
                    "UPDATE account SET is_shared = 1 WHERE domain = $1 AND folded = $2", found.Id.Value,
                    Folded.LocalPart(localPart)).ConfigureAwait(false);
            },
            cancellationToken);

    /// <summary>Either direction leaves the account without credentials and without members.</summary>
    /// <returns>NotFound also if the account is of the wanted kind already.</returns>
    public Task<DirectoryChange> SetSharedAsync(
        AccountRecord account, bool isShared, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(account),
            ChangeNotice.Of(account).And(ChangeNotice.OfMember(account.Tenant, account.LocalPart, account.DomainName)),
            async session =>
            {
                var id = account.Id.Value;
                if (await session.RunAsync(SetShared, id, account.Tenant.Value, isShared ? 1L : 0L)
                    .ConfigureAwait(false) == 0)
                {
                    return DirectoryChange.NotFound;
                }

                await ReferenceStore.FollowAsync(session, KindChange.Of(account, isShared)).ConfigureAwait(false);
                return DirectoryChange.Done;
            },
            cancellationToken);

    public Task<DirectoryChange> SetCopiesSentAsync(
        AccountRecord account, bool copiesSent, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(account), ChangeNotice.Of(account),
            session => session.ChangeRowAsync(
                "UPDATE account SET copies_sent = $3 WHERE id = $1 AND tenant = $2", account.Id.Value,
                account.Tenant.Value, copiesSent ? 1L : 0L),
            cancellationToken);

    /// <summary>Sets a grantee's rights on several parts in one commit.</summary>
    /// <param name="parts">One part, or several folders.</param>
    public async Task<GrantOutcome> SetRightsAsync(
        AccountRecord owner, IReadOnlyList<SharedPart> parts, string identifier, AccessRights rights, Acting by,
        CancellationToken cancellationToken)
    {
        var (mailbox, names) = (owner.Id.Mailbox, parts.Select(static part => part.Name).ToArray());
        var (awaited, outcome) = (names[0], (GrantOutcome?)null);
        for (var attempt = 0; outcome is null && attempt < LockAttemptsMax; attempt++)
        {
            outcome = await engine.ChangeAsync(
                DirectoryScope.Of(owner),
                TryAsync, done => done is null ? default : ChangeNotice.Of(owner), cancellationToken)
                .ConfigureAwait(false);
        }

        return outcome ?? GrantOutcome.NotFound;

        // Returns null if a folder is busy. The next attempt waits for that folder before it locks any other.
        async ValueTask<GrantOutcome?> TryAsync(ISqlSession session)
        {
            if ((await session.FindAccountAsync(owner.Id).ConfigureAwait(false))?.Tenant != owner.Tenant)
            {
                return GrantOutcome.NotFound;
            }

            if (names.Length > 1)
            {
                _ = await GrantWrites.LockFolderAsync(session, mailbox, awaited).ConfigureAwait(false);
                if (await GrantWrites.TryLockFoldersAsync(session, mailbox, names).ConfigureAwait(false) is { } busy)
                {
                    awaited = busy;
                    return null;
                }
            }

            return await GrantWrites.ChangeAsync(session, owner, parts, identifier, RightsChange.To(rights), by)
                .ConfigureAwait(false);
        }
    }

    /// <inheritdoc cref="Visibility.FindGranteeAsync"/>
    public ValueTask<Grantee?> FindGranteeAsync(
        AccountRecord owner, string identifier, Acting by, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => Visibility.FindGranteeAsync(session, owner, identifier, by), cancellationToken);
}
