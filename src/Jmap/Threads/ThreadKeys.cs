using MailCluster.Actors.Fairness;
using MailCluster.Actors.Mailboxes.JmapIndex;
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
internal sealed class ThreadKeys(MessageSearch search, MessageCache cache, IMailStore store, TimeProvider time)
    : IThreadKeys
{
    private const int NewMailOctetsMax = 2 << 20;

    public async ValueTask<ILookup<BodyId, long>> ReadAsync(TenantId tenant, FolderMessage[] messages)
    {
        using var share = messages.Length > IMessageCache.ReadMost ? new BulkReads(tenant) : null;
        if (share is null)
        {
            await CacheNewMailAsync(messages);
        }

        // The mailbox's other requests wait for its index meanwhile.
        using var held = WorkTurn.HoldLock();
        try
        {
            // A message with a lasting fault gets a thread of its own, or it would close the whole account for a day.
            var found = await search.FindAsync(
                new([]), new(default, default, default, default, [], messages), null,
                (index, text) => KeysOf(messages[index], text!), new(time, CancellationToken.None),
                SearchDepth.Header, skipsUnreadable: true);
            return found.SelectMany(static keys => keys).ToLookup(static one => one.Body, static one => one.Key);
        }
        catch (TimeoutException)
        {
            throw new StoreUnavailableException("The headers for threading could not be read in time.");
        }
    }

    /// <summary>The client is about to list new mail, so one read fetches both its headers and its previews.</summary>
    private async ValueTask CacheNewMailAsync(FolderMessage[] messages)
    {
        var (wanted, room) = (new List<BodyBeginning>(), NewMailOctetsMax);
        messages = [.. messages.OrderBy(static message => message.Octets)];
        foreach (var message in messages)
        {
            var isWhole = message.Octets <= room && !store.Bodies.MayBeObject(message.Octets);
            wanted.Add(new(message.Body, (int)Math.Min(message.Octets, isWhole ? room : MessageText.HeaderOctets)));
            room -= wanted[^1].Octets;
        }

        var ahead = new TextsAhead(store.Bodies, wanted.Sum(static one => one.Octets) + MessageText.HeaderOctets);
        try
        {
            foreach (var (index, message) in messages.Index())
            {
                var text = await ahead.OpenAsync(message, wanted.Skip(index));
                if (await cache.ReadHeadAsync(message, text) is not null && wanted[index].Octets == message.Octets)
                {
                    _ = await cache.ReadOutlineAsync(message, text);
                }
            }

            ahead.Release();
        }
        catch (Exception e) when (e is not StoreUnavailableException || e.InnerException is ObjectStoreException)
        {
            // One bad message must not close the whole account. Email/get meets the failure again, and reports it.
            // Threading can still succeed while the object store is down, if the database has cached the headers.
        }
    }

    /// <summary>The nearest relatives come first.</summary>
    private static (BodyId Body, long Key)[] KeysOf(FolderMessage message, SearchedMessage text)
    {
        var (_, _, subject, _, own, references) = MessageOrder.Summary(message, 0, text);
        var letters = string.Concat(subject.Where(static letter => !char.IsWhiteSpace(letter)));
        string?[] ids =
            [own, .. MessageOrder.MessageIds(text.FirstRaw("In-Reply-To")).Take(4), .. references.Reverse()];

        // The links that 0.8.0 has stored have the prefixes of other languages.
        string[] subjects = [letters, ThreadSubject.WithoutPrefixes(letters)];
        return
        [
            .. from id in ids.OfType<string>().Distinct()
               from form in subjects.Distinct()
               select (message.Body, EmailIndex.Hash($"{form} {id}")),
        ];
    }
}
