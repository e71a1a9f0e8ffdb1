using MailCluster.Admin.Passes;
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

    /// <summary>
    /// Lets the matched messages decide which folders were renamed. UIDVALIDITY alone cannot: it need not be unique
    /// (RFC 9051 §2.3.1.1), and is often the second in which the folder was created.
    /// </summary>
    public void ConfirmRenames(List<UnknownMessage> unknown, List<Candidate> candidates)
    {
        var byFolder = unknown.ToLookup(static each => each.Folder);
        var byUid = candidates.ToLookup(static each => (each.State.Folder, each.State.Uid));
        var free = _unlisted.Except(ByFolder.Keys.Except(_newNames).Select(folder => ByFolder[folder]))
            .OfType<PassFolder>().ToDictionary(static row => row.Number);
        var renames =
            from folder in _newNames
            from pair in CountSameUids(folder, byFolder[folder], byUid)
            where pair.Value > 0 && free.GetValueOrDefault(pair.Key)?.UidValidity == folder.Source.UidValidity
            orderby pair.Value descending
            select (Folder: folder, Number: pair.Key);
        Dictionary<ListedFolder, PassFolder> confirmed = [];
        foreach (var (folder, number) in renames.ToList())
        {
            if (!confirmed.ContainsKey(folder) && free.Remove(number, out var row))
            {
                confirmed[folder] = row;
            }
        }

        foreach (var folder in _newNames)
        {
            // A wrong guess about an empty folder affects no mail.
            var home = ByFolder[folder] = confirmed.GetValueOrDefault(folder)
                ?? (ByFolder[folder] is { Messages: 0, SpecialUse: null } empty ? empty : WithSameUse(folder));
            foreach (var each in byFolder[folder].Where(each => each.Home != home))
            {
                each.Home = home;
                each.SameUid = each.IsAtHome && confirmed.ContainsKey(folder)
                    && each.Match!.State.Uid == each.Message.Uid ? each.Match : null;
            }
        }
    }

    private PassFolder? WithSameUse(ListedFolder folder) =>
        _unlisted.Find(row => row.SpecialUse is not null && row.SpecialUse == folder.Folder.SpecialUse);

    /// <summary>Counts, by folder here, the UIDs that have the same message, less those that have another.</summary>
    private Dictionary<int, int> CountSameUids(
        ListedFolder folder, IEnumerable<UnknownMessage> unknown, ILookup<(int, uint), Candidate> byUid)
    {
        var counts = (
            from message in folder.Messages
            let here = (_history.Find(message) ?? _history.FindMoved(message))?.Here
            where here?.Uid == message.Uid
            select here!.Folder).CountBy(static number => number).ToDictionary();
        foreach (var number in unknown.Select(static each => each.Match?.State.Folder).OfType<int>().Distinct())
        {
            counts[number] = counts.GetValueOrDefault(number) + (
                from each in unknown
                where each.Fault is null
                from other in byUid[(number, each.Message.Uid)]
                select each.Match == other || (each.Digest is not null && each.Digest == other.Digest) ? 1 : -1).Sum();
        }

        return counts;
    }
}
