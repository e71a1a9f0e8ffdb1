using MailCluster.Actors.Mailboxes.Access;
using MailCluster.Actors.Mailboxes.JmapIndex;
using MailCluster.Actors.Storage;
using MailCluster.Jmap.Core;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Emails;

namespace MailCluster.Jmap.Mailboxes;

/// <summary>
/// An account and its messages come from different snapshots (decision 89). This class is the only way to the messages,
/// and decides when the account must be read again. SnapshotRuleTests fails for code that goes round it.
/// </summary>
/// <remarks>The methods throw <see cref="AccountGoneException"/>.</remarks>
internal static class AccountReads
{
    private const int AttemptsMax = 10;

    /// <summary>
    /// Returns a result, and an account that has the folders of all its Emails. If another client has moved one to a
    /// new folder, the read is repeated. The result may be newer than the account's state, which /changes repairs.
    /// </summary>
    public static async ValueTask<(MailAccount Account, T Found)> ReadAsync<T>(
        this JmapCall call, MailAccount account, Func<EmailReader, ValueTask<T>> read)
    {
        for (var attempt = 1; attempt <= AttemptsMax; attempt++)
        {
            var found = await read(account.UncheckedReader);
            if (!account.UncheckedReader.HasMissedFolder)
            {
                return (account, found);
            }

            account = await ReopenAsync(call, account.Owner, account.HasCounts);
        }

        throw new StoreUnavailableException("Another client keeps moving the messages to new folders.");
    }

    /// <inheritdoc cref="ReadAsync"/>
    public static ValueTask<(MailAccount Account, IReadOnlyDictionary<BodyId, StoredEmail> Found)> FindEmailsAsync(
        this JmapCall call, MailAccount account, IReadOnlyCollection<BodyId> ids) =>
        call.ReadAsync(account, reader => reader.FindEmailsAsync(ids));

    /// <summary>
    /// Returns an account whose state covers all that the request has read from it. Use it to compare a state after a
    /// read. It needs no query unless a read has met a later write.
    /// </summary>
    public static async ValueTask<MailAccount> CatchUpAsync(this JmapCall call, MailboxId owner)
    {
        var account = await call.OpenAccountAsync(owner);
        if (account.UncheckedReader.IsAheadOfAccount)
        {
            return await ReopenAsync(call, owner, withCounts: false);
        }

        return account;
    }

    private static ValueTask<MailAccount> ReopenAsync(JmapCall call, MailboxId owner, bool withCounts)
    {
        call.ForgetAccount(owner);
        return call.OpenAccountAsync(owner, withCounts);
    }
}
