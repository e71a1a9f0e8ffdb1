using MailCluster.Admin.Migration.ImportPasses;
using MailCluster.Import.Passes;
using static System.FormattableString;

namespace MailCluster.Import.Recognition;

/// <summary>
/// Decides which marks the recognized mail gets. While the user is moving here, the source is newer, so a note records
/// the state here and the pass changes it. Otherwise, whatever may have been changed here stays. It sends nothing.
/// </summary>
internal sealed class MarkTakeover(
    PassHistory history, PassFolders here, FolderHomes homes, Dictionary<string, Kinship> kinships)
{
    /// <summary>It equals no identity, so a later move of the message is recognized by its content.</summary>
    public const string UnknownIdentity = "?";

    private readonly ILookup<int, FolderNote> _links =
        history.Links.Concat(history.OtherLinks).ToLookup(static link => link.Folder);

    /// <summary>The matches come last, so that a pass that is interrupted here leaves the evidence behind.</summary>
    public List<ChangedMark> Changes { get; } = [];

    public bool IsFormer(string origin) =>
        origin != history.Source && kinships.GetValueOrDefault(origin) != Kinship.None;

    public void TakeDeleted(UnknownMessage message, Mark mark) =>
        Changes.Add(new(message.Message.Key, (mark.Note! with { Source = history.Source }).ToString(), mark.Key));

    public void Plan(List<UnknownMessage> unknown, List<Candidate> candidates, ImportReport report)
    {
        var matches = unknown.FindAll(each => each.Match is { } match && history.IsNew(each.Message)
            && (each.IsAtHome || kinships[match.Origin] != Kinship.None));
        var left = candidates.Where(each => !each.IsMatched && IsFormer(each.Origin))
            .ToLookup(static each => each.State.Folder);
        var newest = matches.Where(static each => each.Match == each.SameUid)
            .Max(static each => (long?)each.Match!.State.Number) ?? 0;
        var sources = homes.ByFolder.ToLookup(static pair => pair.Value, static pair => pair.Key);
        foreach (var row in here.Folders.Where(row => left.Contains(row.Number)))
        {
            var deleted = sources[row].ToList() is [var folder] ? DeletedOf(left[row.Number], folder, row, newest) : [];
            Changes.AddRange(deleted.Select(VanishedMarkOf));
            if (left[row.Number].Except(deleted).Count(static each => each.Mark is not null) is > 0 and var kept)
            {
                report.Warn(Invariant($"{row.Name}: {kept} messages of an earlier import are not in this source. ")
                    + "They stay, also with --mirror, because this way to the source may not show them.");
            }
        }

        var confirmed = matches.Where(static each => each.IsAtHome).Select(static each => each.Folder).ToHashSet();
        foreach (var (folder, home) in homes.ByFolder.Where(static pair => pair.Value is not null))
        {
            Link(folder, home!, confirmed.Contains(folder));
        }

        Changes.AddRange(matches.OrderBy(static each => each.Match == each.SameUid).Select(MarkOf));
        report.Recognized += matches.Count(each => each.Match!.Origin != history.Source);
    }

    /// <summary>
    /// Returns the messages that the source folder certainly had. An old copy of the folder has not reached their
    /// UIDs. Mail without a mark must also be older than a message that the source got from here.
    /// </summary>
    private List<Candidate> DeletedOf(IEnumerable<Candidate> left, ListedFolder folder, PassFolder row, long newest)
    {
        var validity = folder.Source.UidValidity;
        var next = Math.Max(folder.Source.UidNext, folder.Messages.Max(static each => (uint?)each.Uid) ?? 0);

        // An interrupted pass may have linked the folder by its special use, beside another source's folder.
        var isLinked = _links[row.Number].Any(link => link.Source == history.Source);
        return
        [
            .. from each in left
            where kinships[each.Origin] == Kinship.Proven
            let wasThere = homes.SharesUids(folder) && each.State.Uid < next
            where each.Mark is null ? wasThere && here.IsArriving && each.State.Number < newest
                : (wasThere || (validity == 0 && history.Sources.Contains(each.Origin)))
                    && _links[row.Number].Where(link => link.Source == each.Origin).ToList() is [var only]
                    && only.UidValidity == validity && (!isLinked || only.HadName(folder.Folder.Name))
            select each,
        ];
    }

    private ChangedMark VanishedMarkOf(Candidate candidate) => candidate.Mark is { } mark
        ? new(mark.Key, (mark.Note! with { Source = history.Source }).ToString())
        : new(
            Invariant($"here.{candidate.State.Number}"), NoteOf(candidate.State, "-").ToString(),
            Number: candidate.State.Number);

    private MessageNote NoteOf(MarkedMessage state, string hint) =>
        new(history.Source, state.Folder, MessageNote.FlagsOf(state), hint, UnknownIdentity) { Number = state.Number };

    private ChangedMark MarkOf(UnknownMessage each)
    {
        var (match, kinship) = (each.Match!, kinships[each.Match!.Origin]);
        var former = kinship == Kinship.None ? null : match.Mark;
        var note = NoteOf(match.State, MessageNote.HintOf(each.Folder.Source, each.Message)) with
        {
            Identity = former?.Note!.Identity ?? UnknownIdentity,
            IsBorrowed = former?.Note!.IsBorrowed ?? kinship != Kinship.Proven,
            IsUnnumbered = former?.Note!.IsUnnumbered == true,
        };
        if (!here.IsArriving || match.Origin == history.Source)
        {
            note = note with
            {
                Folder = former?.Note!.Folder ?? each.Home?.Number ?? 0,
                Flags = former?.Note!.Flags ?? MessageNote.FlagsOf(each.Message),
            };
        }

        return new(each.Message.Key, note.ToString(), former?.Key, former is null ? match.State.Number : null);
    }

    private void Link(ListedFolder folder, PassFolder row, bool isConfirmed)
    {
        var former = _links[row.Number].FirstOrDefault(link => IsFormer(link.Source));
        folder.RecognizedAs = former is not null && homes.SharesUids(folder) ? row.Number : null;
        if ((former is null && !isConfirmed) || _links[row.Number].Any(link => history.Sources.Contains(link.Source)))
        {
            return;
        }

        // A link under the name that the folder has here lets the pass follow a rename.
        var name = homes.SharesUids(folder) && (former?.HadName(row.Name) ?? here.IsArriving)
            ? row.Name : folder.Folder.Name;
        var note = new FolderNote(
            FolderNote.KeyOf(history.Source, name), history.Source, row.Number, folder.Source.UidValidity,
            here.IsArriving ? row.IsSubscribed : former?.IsSubscribed ?? folder.Folder.IsSubscribed);
        folder.RecognizedAs = row.Number;
        Changes.Add(new(note.Key, note.ToString()));
        Changes.AddRange(former is null ? [] : [new(former.Key)]);
    }
}
