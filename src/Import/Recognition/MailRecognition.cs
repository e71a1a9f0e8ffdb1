using System.Security.Cryptography;
using MailCluster.Admin.Migration.ImportPasses;
using MailCluster.Import.Imap;
using MailCluster.Import.Passes;

namespace MailCluster.Import.Recognition;

/// <summary>
/// Finds the source's messages among the mail that is here without this source's marks, and gives it such marks. The
/// rest of the pass then treats that mail as if it had imported it.
/// </summary>
internal sealed class MailRecognition(
    PassClient node, ImportReport report, PassHistory history, IReadOnlyList<ListedFolder> listed, PassFolders here,
    CancellationToken cancellationToken)
{
    private readonly MessageMatcher _matcher = new(node, cancellationToken);

    /// <returns>The other names under which this source was imported.</returns>
    /// <exception cref="FolderFault">A folder cannot be read, so it is unknown which messages are new.</exception>
    public async Task<string[]> RunAsync(List<MarkView> marks)
    {
        var homes = new FolderHomes(listed, history, here.Folders);
        var (known, unknown) = Divide(homes.ByFolder);
        if (!unknown.Exists(each => history.IsNew(each.Message))
            && known.TrueForAll(each => each.Mark.Note!.Source == history.Source))
        {
            return [];
        }

        var free = history.Marks.Where(static mark => mark.Note is not null)
            .ExceptBy(known.Select(static each => each.Mark.Key), static mark => mark.Key)
            .OrderBy(mark => mark.Note!.Source != history.Source).ToLookup(static mark => mark.Number);
        var candidates = await ListCandidatesAsync(known, free);
        await _matcher.MatchAsync(unknown, candidates, history.Links.All(link => link.Source != history.Source));
        if (homes.ConfirmRenames(unknown, candidates))
        {
            MessageMatcher.PairAgain(unknown, candidates);
        }

        var kinships = Judge(known, unknown, candidates);
        var takeover = new MarkTakeover(history, here, homes, kinships);
        await FindDeletedHereAsync(unknown, here.IsArriving ? [] : free[null], takeover);
        takeover.Plan(unknown, candidates, report);
        KeepUnreadableOut(unknown);
        if (takeover.Changes.Count > 0)
        {
            await node.WriteAsync(report.DryRun ? [] : takeover.Changes, cancellationToken);
            var changed = Apply(marks, takeover.Changes, candidates);
            history.Refresh(changed);
            history.ReadLinks(changed);
        }

        return [.. kinships.Keys.Where(origin => origin.Length > 0 && takeover.IsFormer(origin))];
    }

    /// <summary>A message that could not be compared may be here already, so this pass skips it.</summary>
    private static void KeepUnreadableOut(List<UnknownMessage> unknown)
    {
        foreach (var folder in unknown.Where(static each => each.Fault is not null).GroupBy(static each => each.Folder))
        {
            var faults = folder.ToDictionary(static each => each.Message.Key, static each => each.Fault!);
            folder.Key.Messages =
            [
                .. folder.Key.Messages.Select(message => faults.TryGetValue(message.Key, out var fault)
                    ? message with { Open = () => throw new SourceFault(fault) } : message),
            ];
        }
    }

    /// <summary>Returns the marks as they are after the changes, which a dry run does not send.</summary>
    private static List<MarkView> Apply(List<MarkView> marks, List<ChangedMark> changes, List<Candidate> candidates)
    {
        var views = marks.ToDictionary(static mark => mark.Key);
        var states = candidates.ToDictionary(static each => each.State.Number, static each => each.State);
        foreach (var change in changes)
        {
            views.Remove(change.FormerKey ?? change.Key, out var former);
            if (change.Note is not null)
            {
                views[change.Key] = new(
                    change.Key, change.Note, change.Number is { } number ? [states[number]] : former?.Messages ?? []);
            }
        }

        return [.. views.Values];
    }

    /// <summary>A mark of version 0.6.0 does not name its message, so that message is looked for too.</summary>
    private (List<Known> Known, List<UnknownMessage> Unknown) Divide(Dictionary<ListedFolder, PassFolder?> homes)
    {
        var (known, unknown) = (new List<Known>(), new List<UnknownMessage>());
        foreach (var (folder, home) in homes)
        {
            foreach (var message in folder.Messages)
            {
                if ((history.Find(message) ?? history.FindMoved(message)) is { Note: not null } mark)
                {
                    known.Add(new(
                        mark, home?.UidValidity == folder.Source.UidValidity && mark.Here?.Uid == message.Uid));
                }
                else
                {
                    unknown.Add(new(folder, message, home));
                }
            }
        }

        return (known, unknown);
    }

    private async Task<List<Candidate>> ListCandidatesAsync(List<Known> known, ILookup<long?, Mark> free)
    {
        var taken = known.Select(static each => each.Mark.Number).OfType<long>().ToHashSet();
        return here.Folders.Sum(static row => row.Messages) == taken.Count ? [] :
        [
            .. from message in await node.ListMessagesAsync(cancellationToken)
            let mark = free[message.State.Number].FirstOrDefault()
            where !taken.Contains(message.State.Number)
                && !history.Unread.Contains(mark?.Note!.Folder ?? message.State.Folder)
            select new Candidate(message, mark)
            {
                ComparedHint = mark?.Note is { Identity: ['h', ..] } note && note.Source == history.Source
                    ? note.Hint : null,
            },
        ];
    }

    private Dictionary<string, Kinship> Judge(
        List<Known> known, List<UnknownMessage> unknown, List<Candidate> candidates)
    {
        var marked = known.ToLookup(static each => each.Mark.Note!.Source);
        var matched = unknown.ToLookup(static each => each.Match?.Origin);
        var sameUid = unknown.Where(static each => each.Fault is null).ToLookup(static each => each.SameUid?.Origin);
        var others = candidates.CountBy(static each => each.Origin).ToDictionary();
        return others.Keys.Union(marked.Select(static same => same.Key)).ToDictionary(static origin => origin, origin =>
        {
            var byKey = marked[origin].Count();
            var total = byKey + others.GetValueOrDefault(origin);
            var agreeing = sameUid[origin].Count(static each => each.Match == each.SameUid);
            var differing = sameUid[origin].Count() - agreeing;
            agreeing += marked[origin].Count(static each => each.HasSameUid);
            var isHalf = (byKey + matched[origin].Count()) * 2 >= total
                && (byKey > 0 || here.IsArriving || matched[origin].Any(static each => each.IsAtHome));
            return origin == history.Source || (differing == 0 && (agreeing > 0 || byKey * 2 > total)) ? Kinship.Proven
                : agreeing > differing || isHalf ? Kinship.Likely : Kinship.None;
        });
    }

    /// <summary>Mail that the user has deleted here must not come back. Only its note can identify it.</summary>
    private async Task FindDeletedHereAsync(List<UnknownMessage> unknown, IEnumerable<Mark> gone, MarkTakeover takeover)
    {
        var related = history.OtherLinks.Where(link => link.UidValidity != 0
                && listed.Any(one => one.Source.UidValidity == link.UidValidity && link.HadName(one.Folder.Name)))
            .Select(static link => link.Source).ToHashSet();
        var marks = gone.Where(mark => related.Contains(mark.Note!.Source) || takeover.IsFormer(mark.Note.Source))
            .GroupBy(static mark => mark.Note!.Identity ?? MarkTakeover.UnknownIdentity)
            .ToDictionary(static same => same.Key, static same => same.ToList());
        await _matcher.ReadAsync(
            unknown.Where(each => marks.Count > 0 && each.Match is null && history.IsNew(each.Message)), each =>
            {
                using var content = each.Message.Open().Content;
                var same = marks.GetValueOrDefault(SourceKey.Of("c", SHA256.HashData(content)));
                var hint = MessageNote.HintOf(each.Folder.Source.IsRemote ? each.Message.Octets : Measure(), each.Date);

                // A header alone does not identify a message.
                var mark = same?.FirstOrDefault()
                    ?? (same = marks.GetValueOrDefault(ImapFolderSource.HeaderIdentityOf(each.Message) ?? ""))
                        ?.Find(one => one.Note!.Hint == hint);
                if (mark is not null)
                {
                    same!.Remove(mark);
                    takeover.TakeDeleted(each, mark);
                }

                long Measure()
                {
                    _matcher.Digest(each);
                    return each.Octets;
                }
            });
    }

    private readonly record struct Known(Mark Mark, bool HasSameUid);
}
