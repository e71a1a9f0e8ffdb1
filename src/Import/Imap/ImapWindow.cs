using MailKit;

namespace MailCluster.Import.Imap;

/// <summary>
/// Lists a folder in parts of a fixed size, so that memory does not grow with it. UIDs can have large gaps, so a part
/// is found by sequence numbers. They cannot shift during FETCH commands (RFC 9051 §7.5.1).
/// </summary>
internal sealed class ImapWindow
{
    private const int MessagesMax = 256;

    /// <summary>The index at which the next part probably begins.</summary>
    private int _next;

    /// <summary>True if the server has left messages out of the last part.</summary>
    public bool HasOmissions { get; private set; }

    /// <summary>Returns the next messages above the UID, in order. Returns none at the end of the folder.</summary>
    public async Task<List<IMessageSummary>> ListAsync(
        IMailFolder folder, uint after, MessageSummaryItems items, CancellationToken cancellationToken)
    {
        var first = after == 0 ? 0 : await FindFirstAsync(folder, after, cancellationToken);
        _next = (int)Math.Min((long)first + MessagesMax, folder.Count);
        HasOmissions = false;
        if (first >= _next)
        {
            return [];
        }

        var messages = await folder.FetchAsync(first, _next - 1, new FetchRequest(items), cancellationToken);

        // The server may add flag changes of other messages to its answer.
        List<IMessageSummary> listed =
        [
            .. messages.Where(each => each.Index >= first && each.Index < _next && each.UniqueId.Id > after)
                .DistinctBy(static each => each.UniqueId.Id).OrderBy(static each => each.UniqueId.Id),
        ];
        HasOmissions = listed.Count < _next - first;
        return listed;
    }

    /// <summary>Finds the index of the first message above the UID by bisection, after three good guesses.</summary>
    private async Task<int> FindFirstAsync(IMailFolder folder, uint after, CancellationToken cancellationToken)
    {
        var low = 0;
        var high = folder.Count;
        var guesses = new Queue<int>([_next - 1, _next == 0 ? -1 : _next, high - 1]);
        while (low < high)
        {
            var index = guesses.TryDequeue(out var guess) ? guess : low + ((high - low) / 2);
            if (index < low || index >= high)
            {
                continue;
            }

            var request = new FetchRequest(MessageSummaryItems.UniqueId);
            var found = await folder.FetchAsync(index, index, request, cancellationToken);
            if (found.Any(each => each.Index == index && each.UniqueId.Id > 0 && each.UniqueId.Id <= after))
            {
                low = index + 1;
            }
            else
            {
                high = index;
            }
        }

        return low;
    }
}
