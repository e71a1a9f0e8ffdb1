using System.Globalization;
using MailCluster.Import.Imap;
using MailCluster.Import.Passes;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Storage.Stores.Migration;
using MailKit;
using MailKit.Net.Imap;
using static System.FormattableString;

namespace MailCluster.Import.OldMail;

/// <summary>
/// Recognizes the messages of one batch that were copied before, and have a new place on the old server. A mark for
/// each size, date and header lists the places that it was copied from. If one of them is empty now, the message has
/// moved. Otherwise it is a second copy, and is imported too.
/// </summary>
/// <param name="source">See <see cref="MessageNote.Source"/>.</param>
internal sealed class MovedMessages(
    ImportMarkStore marks, MailboxId mailbox, string source, OldMailbox old, ImapFolderSource folder, int target)
{
    private const int PlacesMax = 6;

    private readonly List<MarkWrite> _writes = [];
    private Dictionary<string, string?> _stored = [];
    private Dictionary<string, List<Place>> _places = [];

    /// <summary>The messages that were copied from the same place, under another login name.</summary>
    public int Unmoved { get; private set; }

    /// <summary>Returns those of the fetched messages that are not here yet.</summary>
    /// <param name="batch">Its known messages lack their places after a crash, or after an import by the host.</param>
    public async Task<List<SourceMessage>> LeaveOutAsync(
        List<SourceMessage> fetched, List<ListedMessage> batch, CancellationToken cancel)
    {
        if (old.Account.IsGmail)
        {
            return fetched;
        }

        var notes = fetched.ConvertAll(message => new MessageNote(
            source, target, MessageNote.FlagsOf(message), MessageNote.HintOf(folder, message),
            folder.IdentityOf(message)));
        var known = batch.FindAll(static each => each.Note?.Identity is not null);
        string[] keys = [.. notes.Concat(known.Select(static each => each.Note!)).Select(KeyOf).Distinct()];
        _stored = await marks.FindNotesAsync(mailbox, keys, cancel);
        _places = keys.ToDictionary(static key => key, key => Place.ParseAll(_stored.GetValueOrDefault(key)));
        foreach (var each in known)
        {
            _ = Enter(_places[KeyOf(each.Note!)], PlaceOf(each.Message));
        }

        var candidates = notes.SelectMany(note => _places[KeyOf(note)]).Where(place => place.Source == source);
        var empty = await FindEmptyAsync(candidates.Distinct(), cancel);
        List<SourceMessage> missing = [];
        foreach (var (message, note) in fetched.Zip(notes))
        {
            if (note.Identity is not null && Recognize(_places[KeyOf(note)], PlaceOf(message), empty))
            {
                _writes.Add(new(message.Key, note.ToString()));
            }
            else
            {
                missing.Add(message);
            }
        }

        return missing;
    }

    /// <summary>Records the places. Call it after the messages have been stored.</summary>
    public async Task SaveAsync(CancellationToken cancel)
    {
        foreach (var (key, places) in _places)
        {
            var note = string.Join(' ', places.Take(PlacesMax));
            if (places.Count > 0 && note != _stored.GetValueOrDefault(key))
            {
                _writes.Add(new(key, note));
            }
        }

        if (_writes.Count > 0)
        {
            await marks.WriteAsync(mailbox, _writes, cancel);
        }
    }

    private static string KeyOf(MessageNote note) => SourceKey.Of("seen", $"{note.Hint}\n{note.Identity}");

    /// <summary>Adds the place. Returns false if it was listed already, perhaps for another login name.</summary>
    private static bool Enter(List<Place> places, Place own)
    {
        var at = places.FindIndex(
            place => (place.Folder, place.UidValidity, place.Uid) == (own.Folder, own.UidValidity, own.Uid));
        if (at < 0)
        {
            places.Add(own);
            return true;
        }

        places[at] = places[at] with { Source = own.Source };
        return false;
    }

    private Place PlaceOf(SourceMessage message) => new(
        source, SourceKey.Short(folder.Path), folder.UidValidity, message.Uid,
        message.Origin.Flags.HasFlag(MessageAttributes.Deleted));

    /// <summary>Records the message's place, and returns true if the message is here.</summary>
    private bool Recognize(List<Place> places, Place own, HashSet<Place> empty)
    {
        if (!Enter(places, own))
        {
            Unmoved++;
            return true;
        }

        // A copy with \Deleted cannot replace the message, because any client may expunge it.
        var former = places.Find(place => empty.Contains(place) && (own.WasDeleted || !place.WasDeleted));
        return former is not null && places.Remove(former);
    }

    private static async Task<HashSet<uint>> FindPresentAsync(
        ImapFolder opened, IGrouping<(string Folder, uint UidValidity), Place> places, CancellationToken cancel)
    {
        if (opened.UidValidity != places.Key.UidValidity)
        {
            return [];
        }

        // A client without MOVE leaves the original behind with \Deleted.
        var request = new FetchRequest(MessageSummaryItems.UniqueId | MessageSummaryItems.Flags);
        var found = await opened.FetchAsync([.. places.Select(static each => new UniqueId(each.Uid))], request, cancel);
        return
        [
            .. found.Where(static each => each.Flags?.HasFlag(MessageFlags.Deleted) != true)
                .Select(static each => each.UniqueId.Id),
        ];
    }

    private async Task<HashSet<Place>> FindEmptyAsync(IEnumerable<Place> all, CancellationToken cancel)
    {
        HashSet<Place> empty = [];
        foreach (var places in all.GroupBy(static place => (place.Folder, place.UidValidity)))
        {
            try
            {
                HashSet<uint> present = [];
                if (old.Sources.FirstOrDefault(each => SourceKey.Short(each.Path) == places.Key.Folder) is { } there)
                {
                    present = await old.Account.ReadAsync(
                        there.Path, opened => FindPresentAsync(opened, places, cancel), cancel);
                }

                empty.UnionWith(places.Where(place => !present.Contains(place.Uid)));
            }
            catch (FolderFault)
            {
                // In doubt, both messages are kept.
            }
        }

        return empty;
    }

    /// <param name="Folder">A digest of the folder's name on the old server.</param>
    /// <param name="WasDeleted">The message was copied with the flag \Deleted.</param>
    private sealed record Place(string Source, string Folder, uint UidValidity, uint Uid, bool WasDeleted)
    {
        public static List<Place> ParseAll(string? note) =>
        [
            .. from text in note?.Split(' ') ?? []
            let parts = text.Split(':')
            select new Place(
                parts[0], parts[1], uint.Parse(parts[2], CultureInfo.InvariantCulture),
                uint.Parse(parts[3], CultureInfo.InvariantCulture), WasDeleted: parts.Length > 4),
        ];

        public override string ToString() =>
            Invariant($"{Source}:{Folder}:{UidValidity}:{Uid}{(WasDeleted ? ":d" : "")}");
    }
}
