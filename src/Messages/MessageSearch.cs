using System.Collections.Immutable;
using MailCluster.Actors.Fairness;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Text;

namespace MailCluster.Messages;

/// <summary>
/// Searches a folder. It reads only the messages that neither the folder view nor the full-text index rules out.
/// </summary>
internal sealed class MessageSearch(
    IBodyStore bodies, MessageCache cache, ITextIndex index, TextIndexer indexer, ILogger log)
{
    /// <summary>While filtering by the folder view, the deadline is checked once per this many messages.</summary>
    private const int MessagesPerCheck = 64;

    /// <summary>The maximum total size at which <see cref="FewMessages"/> are read without the index.</summary>
    private const int FewOctets = 256 * 1024;

    public SortColumns Sorted { get; } = new();

    /// <summary>
    /// Up to this many messages are read without the index, whose cost grows with the mailbox's size.
    /// </summary>
    internal int FewMessages { get; init; } = 8;

    /// <param name="make">
    /// Builds a result from a message's index in the view and the content that was read. For a header search, that may
    /// be only the fields of <see cref="MessageHead"/>.
    /// </param>
    /// <param name="indexed">
    /// The mailbox whose full-text index to use, or null. A body search also fills the index.
    /// </param>
    /// <param name="min">The minimum that is read from each message, whatever the search keys need.</param>
    /// <param name="skipsUnreadable">
    /// Leaves out the messages with a lasting fault. The result is then partial, so no client may be given it.
    /// </param>
    /// <exception cref="StoreUnavailableException">The store cannot be read.</exception>
    /// <exception cref="TimeoutException">The deadline has passed.</exception>
    public async ValueTask<ImmutableArray<T>> FindAsync<T>(
        SearchKey.And keys, FolderView view, MailboxId? indexed, Func<int, SearchedMessage?, T> make,
        SearchDeadline deadline, SearchDepth min = SearchDepth.View, bool skipsUnreadable = false)
    {
        var found = ImmutableArray.CreateBuilder<T>();
        var depth = (SearchDepth)Math.Max((int)keys.Depth, (int)min);
        IEnumerable<int> indexes = await FilterAsync(keys, view, deadline).ConfigureAwait(false);
        if (depth == SearchDepth.View)
        {
            return [.. indexes.Select(index => make(index, null))];
        }

        IEnumerable<FolderMessage> missing = [];
        if (indexed is { } mailbox && keys.NeededTerms() is { IsAny: false } query)
        {
            (indexes, missing) = await NarrowAsync(mailbox, query, view, [.. indexes]).ConfigureAwait(false);
        }

        var ahead = new TextsAhead(bodies);
        var isKept = depth == SearchDepth.Header && keys.LooksOnlyAt(MessageHead.HasField);
        try
        {
            foreach (var some in indexes.Chunk(MessageCache.LookupMax))
            {
                var texts = isKept
                    ? ReadHeadsAsync(view, some, ahead, skipsUnreadable)
                    : ReadTextsAsync(view, some, depth, ahead, skipsUnreadable);
                await foreach (var (index, text) in texts)
                {
                    await WorkTurn.TakeAsync().ConfigureAwait(false);
                    if (keys.Matches(view, index, deadline.Guard(text)))
                    {
                        found.Add(make(index, text));
                    }
                }
            }
        }
        finally
        {
            ahead.Release();

            // Index even after a timeout, so that the next search is faster. A header search indexes nothing, because
            // that would read every body in a mailbox whose bodies may never be searched.
            if (indexed is not null && depth == SearchDepth.Body)
            {
                indexer.Add(indexed.Value, view.Folder, missing);
            }
        }

        return found.DrainToImmutable();
    }

    /// <summary>Returns the indexes of the messages that the folder view does not rule out.</summary>
    private static async ValueTask<List<int>> FilterAsync(SearchKey.And keys, FolderView view, SearchDeadline deadline)
    {
        var (ofView, indexes) = (keys.OfView(), new List<int>());
        for (var index = 0; index < view.Count; index++)
        {
            if (index % MessagesPerCheck == 0)
            {
                await WorkTurn.TakeAsync().ConfigureAwait(false);
                deadline.Check();
            }

            if (ofView.Matches(view, index, null))
            {
                indexes.Add(index);
            }
        }

        return indexes;
    }

    /// <summary>Uses the index to find the messages that must be read, and which of them are not indexed yet.</summary>
    private async ValueTask<(int[] Places, IEnumerable<FolderMessage> Missing)> NarrowAsync(
        MailboxId mailbox, TermQuery query, FolderView view, int[] indexes)
    {
        if (indexes.Length <= FewMessages && indexes.Sum(position => (long)view[position].Octets) <= FewOctets)
        {
            return (indexes, []);
        }

        IndexVerdict[] verdicts;
        try
        {
            verdicts = await index.FindAsync(
                mailbox, query, Array.ConvertAll(indexes, position => view[position].Body), CancellationToken.None)
                .ConfigureAwait(false);
        }
        catch (StoreUnavailableException failed)
        {
            // The index is only an optimization. Its query may time out while bodies can still be read.
            MessagesLog.StoreUnavailable(log, failed.Message);
            return (indexes, []);
        }

        return (
            [.. indexes.Where((_, at) => verdicts[at] != IndexVerdict.RuledOut)],
            indexes.Where((_, at) => verdicts[at] == IndexVerdict.NotIndexed).Select(position => view[position]));
    }

    private async IAsyncEnumerable<(int Place, SearchedMessage Text)> ReadHeadsAsync(
        FolderView view, int[] indexes, TextsAhead ahead, bool skipsUnreadable)
    {
        var isLookedUp = false;
        for (var i = 0; i < indexes.Length; i++)
        {
            var message = view[indexes[i]];
            var head = cache.FindHead(message.Body);
            if (head is null && !isLookedUp)
            {
                isLookedUp = true;
                await cache.LookUpAsync(
                    CachedText.Envelope,
                    [.. indexes.Skip(i).Select(index => view[index].Body).Where(body => cache.FindHead(body) is null)])
                    .ConfigureAwait(false);
            }

            SearchedMessage? text;
            try
            {
                head ??= cache.FindHead(message.Body) ?? await cache.ReadHeadAsync(
                    message,
                    await ahead.OpenAsync(message, Wanted(
                        view, indexes.Skip(i).Where(index => cache.FindHead(view[index].Body) is null),
                        SearchDepth.Header)).ConfigureAwait(false)).ConfigureAwait(false);
                text = head?.Searched;
            }
            catch (StoreUnavailableException failure) when (skipsUnreadable && failure.IsFaultLasting())
            {
                continue;
            }
            catch (StoreUnavailableException failure) when (failure.IsBodyLost())
            {
                text = await ReadLostAsync(message, SearchDepth.Header).ConfigureAwait(false);
            }

            if (text is not null)
            {
                yield return (indexes[i], text);
            }
        }
    }

    private async IAsyncEnumerable<(int Place, SearchedMessage Text)> ReadTextsAsync(
        FolderView view, int[] indexes, SearchDepth depth, TextsAhead ahead, bool skipsUnreadable)
    {
        for (var i = 0; i < indexes.Length; i++)
        {
            var message = view[indexes[i]];
            SearchedMessage? text;
            try
            {
                text = await SearchedMessage.ReadAsync(
                    await ahead.OpenAsync(message, Wanted(view, indexes.Skip(i), depth)).ConfigureAwait(false), depth)
                    .ConfigureAwait(false);
            }
            catch (StoreUnavailableException failure) when (skipsUnreadable && failure.IsFaultLasting())
            {
                continue;
            }
            catch (StoreUnavailableException failure) when (failure.IsBodyLost())
            {
                text = await ReadLostAsync(message, depth).ConfigureAwait(false);
            }

            if (text is not null)
            {
                yield return (indexes[i], text);
            }
        }
    }

    /// <summary>A lost message is searched as FETCH shows it.</summary>
    private async ValueTask<SearchedMessage?> ReadLostAsync(FolderMessage message, SearchDepth depth) =>
        await SearchedMessage.ReadAsync(await MessageText.OfLostAsync(bodies, message).ConfigureAwait(false), depth)
            .ConfigureAwait(false);

    private static IEnumerable<BodyBeginning> Wanted(FolderView view, IEnumerable<int> indexes, SearchDepth depth)
    {
        var max = depth == SearchDepth.Header ? MessageText.HeaderOctets : int.MaxValue;
        return indexes.Select(
            index => new BodyBeginning(view[index].Body, (int)Math.Min(view[index].Octets, max)));
    }
}
