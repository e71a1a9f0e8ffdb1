using MailCluster.Actors.Sharing;
using MailCluster.Jmap.Core;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Emails;

namespace MailCluster.Jmap.Mailboxes;

/// <summary>The caller has lost an account after the request was checked. The call gets accountNotFound.</summary>
internal sealed class AccountGoneException : Exception;

/// <summary>Opens each account once for all calls of a request, and again after a write.</summary>
internal static class OpenAccounts
{
    /// <inheritdoc cref="MailboxAccess.OpenAccountAsync"/>
    public static async ValueTask<MailAccount?> TryOpenAccountAsync(
        this JmapRequest request, MailboxId owner, bool withCounts = false)
    {
        if (request.Opened.GetValueOrDefault(owner) is not { } account || (withCounts && !account.HasCounts))
        {
            account = request.Opened[owner] =
                await request.Access.OpenAccountAsync(request.Indexer, owner, withCounts, request.Aborted);
            request.HasShares ??= account?.HasShares;
        }

        return account;
    }

    /// <exception cref="AccountGoneException">The account cannot be opened.</exception>
    public static async ValueTask<MailAccount> OpenAccountAsync(
        this JmapCall call, MailboxId? owner = null, bool withCounts = false) =>
        await call.Request.TryOpenAccountAsync(owner ?? call.Account.Mailbox, withCounts)
            ?? throw new AccountGoneException();

    /// <exception cref="AccountGoneException">The account cannot be opened.</exception>
    public static ValueTask<MailAccount> ReopenAccountAsync(this JmapCall call, MailboxId owner)
    {
        call.ForgetAccount(owner);
        return call.OpenAccountAsync(owner);
    }

    /// <summary>
    /// Looks up Emails or threads, and returns them with the account that they belong to. If another client has
    /// meanwhile moved one to a new folder, the account is opened again.
    /// </summary>
    /// <exception cref="AccountGoneException">The account cannot be opened again.</exception>
    public static async ValueTask<(MailAccount Account, T Found)> LookUpAsync<T>(
        this JmapCall call, MailAccount account, Func<MailAccount, ValueTask<T>> lookUp)
    {
        var found = await lookUp(account);
        if (account.HasMissedFolder)
        {
            account = await call.ReopenAccountAsync(account.Owner);
            found = await lookUp(account);
        }

        return (account, found);
    }

    /// <inheritdoc cref="LookUpAsync"/>
    public static ValueTask<(MailAccount Account, IReadOnlyDictionary<BodyId, StoredEmail> Found)> FindEmailsAsync(
        this JmapCall call, MailAccount account, IReadOnlyCollection<BodyId> ids) =>
        call.LookUpAsync(account, current => current.FindEmailsAsync(ids));

    public static void ForgetAccount(this JmapCall call, MailboxId owner) => call.Request.Opened.Remove(owner);
}
