using MailCluster.Actors.Sharing;
using MailCluster.Actors.Storage;
using MailCluster.Messages;
using MailCluster.Shared;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Emails;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Jmap.Threads;

/// <summary>
/// Messages share a key if they name the same Message-ID and have the same base subject (RFC 8621 §3). Headers are read
/// as for a search, so the first threading of a large mailbox takes turns with the work of others.
/// </summary>
internal sealed class ThreadKeys(MessageSearch search, TimeProvider time) : IThreadKeys
{
    public async ValueTask<ILookup<BodyId, long>> ReadAsync(TenantId tenant, FolderMessage[] messages)
    {
        using var share = messages.Length > IMessageCache.ReadMost ? new BulkReads(tenant) : null;
        using var turn = new SearchTurn(search.Slots, tenant, time);
        try
        {
            var found = await search.FindAsync(
                new([]), new(default, default, default, default, [], messages), null,
                (index, text) => KeysOf(messages[index], text!), new(time, turn, CancellationToken.None),
                SearchDepth.Header);
            return found.SelectMany(static keys => keys).ToLookup(static one => one.Body, static one => one.Key);
        }
        catch (TimeoutException)
        {
            throw new StoreUnavailableException("The headers for threading could not be read in time.");
        }
    }

    /// <summary>The nearest relatives come first.</summary>
    private static (BodyId Body, long Key)[] KeysOf(FolderMessage message, SearchedMessage text)
    {
        var (_, _, subject, _, own, references) = MessageOrder.Summary(message, 0, text);
        var letters = string.Concat(subject.Where(static letter => !char.IsWhiteSpace(letter)));
        string?[] ids =
            [own, .. MessageOrder.MessageIds(text.FirstRaw("In-Reply-To")).Take(4), .. references.Reverse()];
        return [.. ids.OfType<string>().Distinct().Select(id => (message.Body, EmailIndex.Hash($"{letters} {id}")))];
    }
}
