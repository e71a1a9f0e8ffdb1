using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Text;

namespace MailCluster.Frontend.Imap;

/// <summary>
/// Looks for messages; reads the text only of those that neither the view nor what is kept of them rules out.
/// </summary>
internal sealed class MessageSearch(IBodyStore bodies, MessageCache cache)
{
    /// <summary>Messages of which the view alone is asked, between two looks at the clock.</summary>
    private const int PlacesPerCheck = 64;

    /// <param name="make">
    /// Makes a result from the place in the view and the text, as far as it was read: of a header, the fields of <see
    /// cref="MessageHead"/>.
    /// </param>
    /// <param name="isIndexed">Which words a message may have is known from earlier searches, and kept for the
    /// next.</param>
    /// <param name="least">What is read of each message in any case.</param>
    /// <exception cref="StoreUnavailableException">The store cannot be read.</exception>
    /// <exception cref="TimeoutException">The deadline has passed.</exception>
    public async ValueTask<ImmutableArray<T>> FindAsync<T>(
        SearchKey.And keys, FolderView view, bool isIndexed, Func<int, SearchedMessage?, T> make,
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

        var ahead = new TextsAhead(bodies);
        var isKept = depth == SearchDepth.Header && keys.LooksOnlyAt(MessageHead.HasField);
        try
        {
            foreach (var some in places.Chunk(IMessageCache.ReadMost))
            {
                await foreach (var (place, text) in isKept
                    ? ReadHeadsAsync(view, some, ahead) : ReadTextsAsync(keys, view, some, depth, isIndexed, ahead))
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
        }

        return found.DrainToImmutable();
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
                    CachedText.Head,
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

    private async IAsyncEnumerable<(int Place, SearchedMessage Text)> ReadTextsAsync(
        SearchKey.And keys, FolderView view, int[] places, SearchDepth depth, bool isIndexed, TextsAhead ahead)
    {
        // Words that a message need not have rule nothing out.
        var words = !isIndexed || keys.MayMatchWith(static _ => false) ? null
            : await cache.FindWordsAsync([.. places.Select(place => view[place].Body)]).ConfigureAwait(false);
        if (words is not null)
        {
            places = [.. places.Where(place => !words.TryGetValue(view[place].Body, out var signature)
                || keys.MayMatchWith(word => TextSignature.MayContain(signature, word)))];
        }

        for (var i = 0; i < places.Length; i++)
        {
            var message = view[places[i]];
            var text = await SearchedMessage.ReadAsync(
                await ahead.OpenAsync(message, Wanted(view, places.Skip(i), depth)).ConfigureAwait(false), depth)
                .ConfigureAwait(false);
            if (text is null)
            {
                continue;
            }

            if (words is not null && text.Body is { } body && !words.ContainsKey(message.Body))
            {
                cache.KeepWords(message.Body, TextSignature.Of(text.Header, body));
            }

            yield return (places[i], text);
        }
    }

    private static IEnumerable<BodyBeginning> Wanted(FolderView view, IEnumerable<int> places, SearchDepth depth)
    {
        var most = depth == SearchDepth.Header ? MessageText.HeaderOctets : int.MaxValue;
        return places.Select(
            place => new BodyBeginning(view[place].Body, (int)Math.Min(view[place].Octets, most)));
    }
}
