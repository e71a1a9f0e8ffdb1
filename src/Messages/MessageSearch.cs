using System.Collections.Immutable;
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
    private const int PlacesPerCheck = 64;

    /// <summary>The maximum total size at which <see cref="FewMessages"/> are read without the index.</summary>
    private const int FewOctets = 256 * 1024;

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
    /// <param name="least">The minimum that is read from each message, whatever the search keys need.</param>
    /// <exception cref="StoreUnavailableException">The store cannot be read.</exception>
    /// <exception cref="TimeoutException">The deadline has passed.</exception>
    public async ValueTask<ImmutableArray<T>> FindAsync<T>(
        SearchKey.And keys, FolderView view, MailboxId? indexed, Func<int, SearchedMessage?, T> make,
        SearchDeadline deadline, SearchDepth least = SearchDepth.View)
    {
        var found = ImmutableArray.CreateBuilder<T>();
        var depth = (SearchDepth)Math.Max((int)keys.Depth, (int)least);
        var ofView = keys.OfView();
        var places = Enumerable.Range(0, view.Count).Where(place =>
        {
            if (place % PlacesPerCheck == 0)
            {
                deadline.Check();
            }

            return ofView.Matches(view, place, null);
        });
        if (depth == SearchDepth.View)
        {
            return [.. places.Select(place => make(place, null))];
        }

        IEnumerable<FolderMessage> missing = [];
        if (indexed is { } mailbox && keys.NeededTerms() is { IsAny: false } query)
        {
            (places, missing) = await NarrowAsync(mailbox, query, view, [.. places]).ConfigureAwait(false);
        }

        var ahead = new TextsAhead(bodies);
        var isKept = depth == SearchDepth.Header && keys.LooksOnlyAt(MessageHead.HasField);
        try
        {
            foreach (var some in places.Chunk(IMessageCache.ReadMost))
            {
                await foreach (var (place, text) in isKept
                    ? ReadHeadsAsync(view, some, ahead) : ReadTextsAsync(view, some, depth, ahead))
                {
                    if (keys.Matches(view, place, deadline.Guard(text)))
                    {
                        found.Add(make(place, text));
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

    /// <summary>Uses the index to find the messages that must be read, and which of them are not indexed yet.</summary>
    private async ValueTask<(int[] Places, IEnumerable<FolderMessage> Missing)> NarrowAsync(
        MailboxId mailbox, TermQuery query, FolderView view, int[] places)
    {
        if (places.Length <= FewMessages && places.Sum(place => (long)view[place].Octets) <= FewOctets)
        {
            return (places, []);
        }

        IndexVerdict[] verdicts;
        try
        {
            verdicts = await index.FindAsync(
                mailbox, query, Array.ConvertAll(places, place => view[place].Body), CancellationToken.None)
                .ConfigureAwait(false);
        }
        catch (StoreUnavailableException failed)
        {
            // The index is only an optimization. Its query may time out while bodies can still be read.
            MessagesLog.StoreUnavailable(log, failed.Message);
            return (places, []);
        }

        return (
            [.. places.Where((_, at) => verdicts[at] != IndexVerdict.RuledOut)],
            places.Where((_, at) => verdicts[at] == IndexVerdict.NotIndexed).Select(place => view[place]));
    }

    private async IAsyncEnumerable<(int Place, SearchedMessage Text)> ReadHeadsAsync(
        FolderView view, int[] places, TextsAhead ahead)
    {
        var isLookedUp = false;
        for (var i = 0; i < places.Length; i++)
        {
            var message = view[places[i]];
            var head = cache.FindHead(message.Body);
            if (head is null && !isLookedUp)
            {
                isLookedUp = true;
                await cache.LookUpAsync(
                    CachedText.Envelope,
                    [.. places.Skip(i).Select(place => view[place].Body).Where(body => cache.FindHead(body) is null)])
                    .ConfigureAwait(false);
            }

            SearchedMessage? text;
            try
            {
                head ??= cache.FindHead(message.Body) ?? await cache.ReadHeadAsync(
                    message,
                    await ahead.OpenAsync(message, Wanted(
                        view, places.Skip(i).Where(place => cache.FindHead(view[place].Body) is null),
                        SearchDepth.Header)).ConfigureAwait(false)).ConfigureAwait(false);
                text = head?.Searched;
            }
            catch (StoreUnavailableException failure) when (failure.IsBodyLost())
            {
                text = await ReadLostAsync(message, SearchDepth.Header).ConfigureAwait(false);
            }

            if (text is not null)
            {
                yield return (places[i], text);
            }
        }
    }

    private async IAsyncEnumerable<(int Place, SearchedMessage Text)> ReadTextsAsync(
        FolderView view, int[] places, SearchDepth depth, TextsAhead ahead)
    {
        for (var i = 0; i < places.Length; i++)
        {
            var message = view[places[i]];
            SearchedMessage? text;
            try
            {
                text = await SearchedMessage.ReadAsync(
                    await ahead.OpenAsync(message, Wanted(view, places.Skip(i), depth)).ConfigureAwait(false), depth)
                    .ConfigureAwait(false);
            }
            catch (StoreUnavailableException failure) when (failure.IsBodyLost())
            {
                text = await ReadLostAsync(message, depth).ConfigureAwait(false);
            }

            if (text is not null)
            {
                yield return (places[i], text);
            }
        }
    }

    /// <summary>A lost message is searched as FETCH shows it.</summary>
    private async ValueTask<SearchedMessage?> ReadLostAsync(FolderMessage message, SearchDepth depth) =>
        await SearchedMessage.ReadAsync(await MessageText.OfLostAsync(bodies, message).ConfigureAwait(false), depth)
            .ConfigureAwait(false);

    private static IEnumerable<BodyBeginning> Wanted(FolderView view, IEnumerable<int> places, SearchDepth depth)
    {
        var most = depth == SearchDepth.Header ? MessageText.HeaderOctets : int.MaxValue;
        return places.Select(
            place => new BodyBeginning(view[place].Body, (int)Math.Min(view[place].Octets, most)));
    }
}
