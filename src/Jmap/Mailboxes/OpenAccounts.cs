using MailCluster.Actors.Mailboxes.Access;
using MailCluster.Jmap.Core;
using MailCluster.Shared;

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
        var account = request.Opened.GetValueOrDefault(owner);
        if (account is not null && (account.HasCounts || !withCounts))
        {
            return account;
        }

        account = await request.Access.OpenAccountAsync(request.Indexer, owner, withCounts, request.Aborted);
        request.Opened[owner] = account;
        request.HasShares ??= account?.HasShares;
        return account;
    }

    /// <exception cref="AccountGoneException">The account cannot be opened.</exception>
    public static async ValueTask<MailAccount> OpenAccountAsync(
        this JmapCall call, MailboxId? owner = null, bool withCounts = false) =>
        await call.Request.TryOpenAccountAsync(owner ?? call.Account.Mailbox, withCounts)
            ?? throw new AccountGoneException();

    public static void ForgetAccount(this JmapCall call, MailboxId owner) => call.Request.Opened.Remove(owner);
}
