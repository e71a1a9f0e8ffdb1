using MailCluster.Admin.Migration.ImportPasses;
using MailCluster.Import.Passes;
using MailCluster.Shared;

namespace MailCluster.Import.Recognition;

/// <summary>Finds the folder here that would have a source folder's messages, if they came by another way.</summary>
internal sealed class FolderHomes
{
    private readonly PassHistory _history;
    private readonly List<PassFolder> _unlisted;

    /// <summary>The source folders whose names are unknown here. They are new or renamed.</summary>
    private readonly List<ListedFolder> _newNames;

    /// <summary>The source folders that share only the name with a folder here, which may have been renamed.</summary>
    private readonly List<ListedFolder> _namesakes;

    private readonly HashSet<ListedFolder> _unrelated = [];

    public FolderHomes(IReadOnlyList<ListedFolder> listed, PassHistory history, IReadOnlyList<PassFolder> here)
    {
        var (rows, named) = (here.ToDictionary(static row => row.Number), here.ToDictionary(static row => row.Name));
        var links = history.Links.Concat(history.OtherLinks).ToDictionary(static link => link.Key);
        string[] sources = [.. links.Values.Select(static link => link.Source).Distinct()];
        _history = history;
        _unlisted =
        [
            .. here.ExceptBy(listed.Select(static folder => folder.Folder.Name), static row => row.Name)
                .Where(static row => row.Number != FolderId.Inbox.Value),
        ];
        ByFolder = listed.ToDictionary(
            static folder => folder, folder => Linked(folder) ?? named.GetValueOrDefault(folder.Folder.Name));
        _newNames = [.. listed.Where(folder => ByFolder[folder] is null)];
        _namesakes =
        [
            .. listed.Where(folder => !folder.Folder.IsInbox && Linked(folder) is null && ByFolder[folder] is { } row
                && row.UidValidity != folder.Source.UidValidity),
        ];
        _newNames.ForEach(folder => ByFolder[folder] = GuessRenamed(folder.Source.UidValidity) ?? WithSameUse(folder));

        PassFolder? Linked(ListedFolder folder) => sources
            .Select(source => links.GetValueOrDefault(FolderNote.KeyOf(source, folder.Folder.Name)))
            .Where(link => link?.UidValidity == folder.Source.UidValidity)
            .Select(link => rows.GetValueOrDefault(link!.Folder)).FirstOrDefault();

        PassFolder? GuessRenamed(uint validity) => _unlisted.FindAll(row => row.UidValidity == validity) is [var only]
            && listed.Count(other => other.Source.UidValidity == validity) == 1 ? only : null;
    }

    /// <summary>Until <see cref="ConfirmRenames"/>, a rename is only a guess that saves reading messages.</summary>
    public Dictionary<ListedFolder, PassFolder?> ByFolder { get; }

    /// <summary>Returns whether a UID means the same message in the source folder and in its folder here.</summary>
    public bool SharesUids(ListedFolder folder) =>
        ByFolder[folder]?.UidValidity == folder.Source.UidValidity && !_unrelated.Contains(folder);

    /// <summary>
    /// Lets the matched messages decide which folders were renamed. UIDVALIDITY alone cannot: it need not be unique
    /// (RFC 9051 §2.3.1.1), and is often the second in which the folder was created.
    /// </summary>
    /// <returns>True if a message has got another home.</returns>
    public bool ConfirmRenames(List<UnknownMessage> unknown, List<Candidate> candidates)
    {
        if (_newNames.Count == 0)
        {
            return false;
        }

        var byUid = candidates.ToLookup(static each => (each.State.Folder, each.State.Uid));
        var renamed = FindRenamed(unknown.ToLookup(static each => each.Folder), candidates, byUid);
        _namesakes.FindAll(folder => renamed.ContainsValue(ByFolder[folder]!)).ForEach(one => ByFolder[one] = null);
        foreach (var folder in _newNames)
        {
            // A wrong guess about an empty folder affects no mail.
            var former = renamed.GetValueOrDefault(folder)
                ?? (ByFolder[folder] is { Messages: 0, SpecialUse: null } empty ? empty : null);
            ByFolder[folder] = former ?? WithSameUse(folder);
            if (former is null)
            {
                _unrelated.Add(folder);
            }
        }

        var changed = unknown.FindAll(each => each.Home != ByFolder[each.Folder]);
        foreach (var each in changed)
        {
            each.Home = ByFolder[each.Folder];
            each.SameUid =
                SharesUids(each.Folder) ? byUid[(each.Home!.Number, each.Message.Uid)].FirstOrDefault() : null;
        }

        return changed.Count > 0;
    }

    private PassFolder? WithSameUse(ListedFolder folder) =>
        _unlisted.Find(row => row.SpecialUse is not null && row.SpecialUse == folder.Folder.SpecialUse);

    private Dictionary<ListedFolder, PassFolder> FindRenamed(
        ILookup<ListedFolder, UnknownMessage> unknown, List<Candidate> candidates,
        ILookup<(int, uint), Candidate> byUid)
    {
        var taken = ByFolder.Keys.Except(_newNames).Except(_namesakes).Select(folder => ByFolder[folder]);
        var free = _namesakes.Select(folder => ByFolder[folder]).Concat(_unlisted).Except(taken).OfType<PassFolder>()
            .ToDictionary(static row => row.Number);
        var twins = candidates.Where(static each => each.Digest is not null)
            .ToLookup(static each => (each.State.Uid, each.Digest), static each => each.State.Folder);
        var choices =
            from folder in _newNames
            let known = CountKnownUids(folder)
            from number in unknown[folder].SelectMany(each => twins[(each.Message.Uid, each.Digest)]).Union(known.Keys)
            where free.GetValueOrDefault(number)?.UidValidity == folder.Source.UidValidity
            let votes = known.GetValueOrDefault(number) + CountVotes(folder, number)
            where votes > 0
            orderby votes descending
            select (Folder: folder, Number: number);
        Dictionary<ListedFolder, PassFolder> renamed = [];
        foreach (var (folder, number) in choices.Concat(FindEmptied(free.Values, candidates)).ToList())
        {
            if (!renamed.ContainsKey(folder) && free.Remove(number, out var row))
            {
                renamed[folder] = row;
            }
        }

        return renamed;

        // A UID with the same message on both sides counts for the rename, and one with another message against it.
        int CountVotes(ListedFolder folder, int number) => (
            from each in unknown[folder]
            where each.Fault is null
            from other in byUid[(number, each.Message.Uid)]
            select each.Match == other || each.HasContentOf(other) ? 1 : -1).Sum();
    }

    /// <summary>
    /// Finds the renames after which no old UID is left. At least half of the old folder's mail must be at the source,
    /// and the only folder there with its UIDVALIDITY must continue its UIDs.
    /// </summary>
    private IEnumerable<(ListedFolder Folder, int Number)> FindEmptied(
        IEnumerable<PassFolder> free, List<Candidate> candidates)
    {
        var moved = ByFolder.Keys.SelectMany(static folder => folder.Messages)
            .Select(message => _history.FindMoved(message)?.Here).OfType<MarkedMessage>()
            .Concat(candidates.Where(static each => each.IsMatched).Select(static each => each.State))
            .CountBy(static state => state.Folder).ToDictionary();
        var byValidity = ByFolder.Keys.ToLookup(static folder => folder.Source.UidValidity);
        return
            from folder in _newNames
            where byValidity[folder.Source.UidValidity].Count() == 1
            join row in free on folder.Source.UidValidity equals row.UidValidity
            where moved.TryGetValue(row.Number, out var count) && count * 2 >= row.Messages
                && (folder.Messages.Min(static each => (uint?)each.Uid) ?? folder.Source.UidNext) >= row.UidNext
            select (folder, row.Number);
    }

    /// <summary>Counts the folder's messages that marks show to be here under the same UID, by folder here.</summary>
    private Dictionary<int, int> CountKnownUids(ListedFolder folder) => (
        from message in folder.Messages
        let here = (_history.Find(message) ?? _history.FindMoved(message))?.Here
        where here?.Uid == message.Uid
        select here!.Folder).CountBy(static number => number).ToDictionary();
}
