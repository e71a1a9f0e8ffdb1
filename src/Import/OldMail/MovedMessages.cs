using System.Globalization;
using MailCluster.Import.Imap;
using MailCluster.Import.Passes;
using MailCluster.Shared;
using MailCluster.Storage.Stores.Migration;
using MailKit;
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
    /// <summary>This many fit into a note.</summary>
    private const int PlacesMax = 6;

    private readonly List<MarkWrite> _writes = [];
    private Dictionary<string, List<Place>> _places = [];

    /// <summary>Returns the messages that are not here yet. They must have been fetched.</summary>
    public async Task<List<SourceMessage>> LeaveOutAsync(List<SourceMessage> messages, CancellationToken cancel)
    {
        if (old.Account.IsGmail)
        {
            return messages;
        }

        var notes = messages.ConvertAll(message => new MessageNote(
            source, target, MessageNote.FlagsOf(message), MessageNote.HintOf(folder, message),
            folder.IdentityOf(message)));
        string[] keys = [.. notes.Select(note => SourceKey.Of("seen", $"{source}\n{note.Hint}\n{note.Identity}"))];
        var stored = await marks.FindNotesAsync(mailbox, keys, cancel);
        _places = keys.Distinct().ToDictionary(static key => key, key => Place.ParseAll(stored.GetValueOrDefault(key)));
        var empty = await FindEmptyAsync(_places.Values.SelectMany(static places => places), cancel);
        List<SourceMessage> missing = [];
        foreach (var (message, note, key) in messages.Zip(notes, keys))
        {
            var places = _places[key];
            var former = note.Identity is null ? -1 : places.FindIndex(empty.Contains);
            if (former < 0)
            {
                missing.Add(message);
            }
            else
            {
                places.RemoveAt(former);
                _writes.Add(new(message.Key, note.ToString()));
            }

            places.Add(new(SourceKey.Short(folder.Path), folder.UidValidity, message.Uid));
        }

        return missing;
    }

    /// <summary>Records the places. Call it after the messages have been stored.</summary>
    public async Task SaveAsync(CancellationToken cancel)
    {
        _writes.AddRange(_places.Select(
            static pair => new MarkWrite(pair.Key, string.Join(' ', pair.Value.Distinct().Take(PlacesMax)))));
        if (_writes.Count > 0)
        {
            await marks.WriteAsync(mailbox, _writes, cancel);
        }
    }

    private static async Task<HashSet<uint>> FindPresentAsync(
        IMailFolder opened, IGrouping<(string Folder, uint UidValidity), Place> places, CancellationToken cancel)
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
    private sealed record Place(string Folder, uint UidValidity, uint Uid)
    {
        public static List<Place> ParseAll(string? note) =>
        [
            .. from text in note?.Split(' ') ?? []
            let parts = text.Split(':')
            select new Place(
                parts[0], uint.Parse(parts[1], CultureInfo.InvariantCulture),
                uint.Parse(parts[2], CultureInfo.InvariantCulture)),
        ];

        public override string ToString() => Invariant($"{Folder}:{UidValidity}:{Uid}");
    }
}
