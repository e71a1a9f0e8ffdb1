using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Text;

namespace MailCluster.Frontend.Imap;

/// <summary>
/// Looks for messages; reads the text only of those that neither the view nor the index of texts rules out.
/// </summary>
internal sealed class MessageSearch(
    IBodyStore bodies, MessageCache cache, ITextIndex index, TextIndexer indexer, ILogger log)
{
    /// <summary>Messages of which the view alone is asked, between two looks at the clock.</summary>
    private const int PlacesPerCheck = 64;

    /// <summary>Octets that <see cref="FewMessages"/> have together, at most.</summary>
    private const int FewOctets = 256 * 1024;

    /// <summary>So few are read without asking the index, whose work grows with the whole mailbox.</summary>
    internal int FewMessages { get; init; } = 8;

    /// <param name="make">
    /// Makes a result from the place in the view and the text, as far as it was read: of a header, the fields of <see
    /// cref="MessageHead"/>.
    /// </param>
    /// <param name="indexed">The mailbox whose index of texts is asked; a search of bodies also fills it.</param>
    /// <param name="least">What is read of each message in any case.</param>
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

            // Also when the time has run out: the next search will be faster. A search of headers alone indexes
            // nothing: that would read all bodies, for a mailbox in which perhaps nobody looks for words.
            if (indexed is not null && depth == SearchDepth.Body)
            {
                indexer.Add(indexed.Value, view.Folder, missing);
            }
        }

        return found.DrainToImmutable();
    }

    /// <summary>The places that have to be read, and the messages among them that are not indexed.</summary>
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
            // The index only saves work, and may have timed out in a store that still gives the texts.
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

            head ??= cache.FindHead(message.Body) ?? await cache.ReadHeadAsync(
                message,
                await ahead.OpenAsync(message, Wanted(
                    view, places.Skip(i).Where(place => cache.FindHead(view[place].Body) is null), SearchDepth.Header))
                    .ConfigureAwait(false)).ConfigureAwait(false);
            if (head is not null)
            {
                yield return (places[i], head.Searched);
            }
        }
    }

    private static async IAsyncEnumerable<(int Place, SearchedMessage Text)> ReadTextsAsync(
        FolderView view, int[] places, SearchDepth depth, TextsAhead ahead)
    {
        for (var i = 0; i < places.Length; i++)
        {
            var message = view[places[i]];
            var text = await SearchedMessage.ReadAsync(
                await ahead.OpenAsync(message, Wanted(view, places.Skip(i), depth)).ConfigureAwait(false), depth)
                .ConfigureAwait(false);
            if (text is not null)
            {
                yield return (places[i], text);
            }
        }
    }

    private static IEnumerable<BodyBeginning> Wanted(FolderView view, IEnumerable<int> places, SearchDepth depth)
    {
        var most = depth == SearchDepth.Header ? MessageText.HeaderOctets : int.MaxValue;
        return places.Select(
            place => new BodyBeginning(view[place].Body, (int)Math.Min(view[place].Octets, most)));
    }
}
