using MailCluster.Admin.Migration.ImportPasses;
using MailCluster.Admin.Migration.MailUploads;

namespace MailCluster.Import.Passes;

/// <summary>Decides what a pass does with each message of a folder. It sends nothing.</summary>
internal sealed class FolderDifferences
{
    /// <param name="target">The folder here, or null in a dry run if it does not exist yet.</param>
    /// <param name="isInUse">True if a POP3 client may know the ids here, so that they must stay.</param>
    public FolderDifferences(ListedFolder folder, PassFolder? target, PassHistory history, bool isInUse)
    {
        foreach (var message in folder.Messages)
        {
            var known = history.Find(message);
            if (known is { Note.Identity: not null, Unchanged: { } returned } && target is not null
                && (returned.Folder != target.Number || CanTakeUid(message)
                    || (known.Note.IsUnnumbered && message.Origin.UniqueId is not null && !isInUse)))
            {
                // The file has its old path again, or has got its POP3 unique-id, which only a move can set.
                // A move needs two keys, so the mark gets a temporary one.
                var parked = known with { Key = $"{known.Key}~" };
                Updates.Add((new(parked.Key, known.Note.ToString(), known.Key), null));
                Arrivals.Add((message, parked));
            }
            else if (known is not null)
            {
                Follow(message, known, history.Source, null);
            }
            else if (history.FindMoved(message) is not { } moved)
            {
                Arrivals.Add((message, null));
            }
            else if (moved.Unchanged is { } here && (here.Folder != target?.Number || CanTakeUid(message)))
            {
                Arrivals.Add((message, moved));
            }
            else
            {
                Follow(message, moved, history.Source, moved.Key);
            }
        }

        // A message that left the folder and came back has a new UID there.
        bool CanTakeUid(SourceMessage message) =>
            target?.UidValidity == folder.Source.UidValidity && message.Uid >= target.UidNext;
    }

    /// <summary>The messages to add to the folder, in order. One that has a mark is moved, and not uploaded.</summary>
    public List<(SourceMessage Message, Mark? Moved)> Arrivals { get; } = [];

    /// <summary>The marks to rewrite, each with the flags to set first, if any.</summary>
    public List<(ChangedMark Mark, ChangedFlags? Flags)> Updates { get; } = [];

    /// <summary>The number of messages that were changed on both sides, and stay as they are here.</summary>
    public int Conflicts { get; private set; }

    /// <summary>The number of messages that an earlier version has imported, without a note.</summary>
    public int WithoutNote { get; private set; }

    public static ChangedFlags FlagsFor(MarkedMessage here, SourceMessage message) =>
        new(here.Number, here.ModSeq, UploadHeaders.Write(message.Origin.Flags), message.Keywords);

    private void Follow(SourceMessage message, Mark mark, string source, string? formerKey)
    {
        if (mark.Note is not { } note)
        {
            WithoutNote++;
            return;
        }

        // A keyword that the source cannot name has not been removed there.
        if (message.HidesKeywords && mark.Unchanged is { } kept)
        {
            message = message with { Keywords = [.. message.Keywords.Union(kept.Keywords)] };
        }

        var flags = MessageNote.FlagsOf(message);
        var agrees = mark.Here is not null && MessageNote.FlagsOf(mark.Here) == flags;
        var set = !agrees && mark.Unchanged is { } here ? FlagsFor(here, message) : null;
        Conflicts += !agrees && set is null && (flags != note.Flags || formerKey is not null) ? 1 : 0;
        var next = note with { Source = source, Flags = agrees || set is not null ? flags : note.Flags };
        if (next != note || formerKey is not null)
        {
            Updates.Add((new(formerKey is null ? mark.Key : message.Key, next.ToString(), formerKey), set));
        }
    }
}
