using System.Collections.Immutable;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Shared.Imap.Commands;

/// <summary>
/// RENAME (RFC 9051 §6.3.6) renames a mailbox and its children. Renaming INBOX moves its messages to a new mailbox and
/// leaves INBOX empty.
/// </summary>
internal static class Rename
{
    public static readonly ImapCommandSpec Spec = new("RENAME", ImapStates.LoggedIn, ImapUpdates.None, Execute);

    private static void Execute(ImapSession session, ref ImapArguments arguments)
    {
        if (!arguments.TryTakeFolder(session.IsUtf8, out var from) || !arguments.TryTakeSpace()
            || !arguments.TryTakeFolder(session.IsUtf8, out var text) || !arguments.IsAtEnd)
        {
            session.Bad("RENAME expects two mailbox names");
            return;
        }

        var to = FolderName.Normalize(text?.TrimEnd(FolderName.Separator) ?? "");
        if (from is null || !FolderName.IsValid(to))
        {
            session.No("CANNOT", "Invalid mailbox name");
            return;
        }

        session.Ask(new ImapEffect.ListFolders(), folders => Execute(session, folders, FolderName.Normalize(from), to));
    }

    private static void Execute(ImapSession session, MailboxFolders folders, string from, string to)
    {
        if (folders.Namespace is { } others && (others.Contains(from) || others.Contains(to)))
        {
            Folders.Change(session, new ImapEffect.RenameShared(from, to), "RENAME completed");
            return;
        }

        ImmutableArray<NewFolder> made = [.. folders.MissingFor(to).Select(static each => new NewFolder(each, null))];

        // The old name may exist only as the parent of other folders.
        FolderRow[] moved =
            [.. folders.Folders.Where(each => each.Name == from || FolderName.IsBelow(each.Name, from))];
        if (moved.Length == 0)
        {
            Folders.NotThere(session);
        }
        else if (folders.Find(to) is not null || (FolderName.IsBelow(to, from) && from != FolderName.Inbox))
        {
            session.No("ALREADYEXISTS", "The new name already exists or is a child of the old name");
        }
        else if (from == FolderName.Inbox)
        {
            var create = new ImapEffect.Change(new MailboxChange.CreateFolders(made)) { InheritsNothing = true };
            session.Ask(create, changed =>
            {
                if (changed.Outcome == ChangeOutcome.Done)
                {
                    Folders.Find(session, to, AccessRights.Lookup, empty => SetMetadata.CopyFromInbox(
                        session, folders.Find(from)!, empty, () => EmptyInbox(session, empty.Id, attempt: 1)));
                }
                else
                {
                    Folders.Refuse(session, changed.Outcome);
                }
            });
        }
        else
        {
            var renamed = moved.Select(each => (each.Id, to + each.Name[from.Length..]));
            var rename = new MailboxChange.RenameFolders([.. renamed]);
            if (!rename.Folders.All(static each => FolderName.IsValid(each.Name)))
            {
                session.No("CANNOT", "A child mailbox's name would be too long or too deeply nested");
                return;
            }

            if (made.Length == 1)
            {
                Folders.Change(session, rename, "RENAME completed");
                return;
            }

            session.Ask(
                new ImapEffect.Change(new MailboxChange.CreateFolders(made[..^1])),
                _ => Folders.Change(session, rename, "RENAME completed"));
        }
    }

    private static void EmptyInbox(ImapSession session, FolderId to, int attempt) =>
        session.Ask(new ImapEffect.ReadFolder(FolderId.Inbox), inbox =>
        {
            if (inbox.View is not { Count: > 0 } view)
            {
                session.Ok("RENAME completed");
                return;
            }

            ImmutableArray<FolderMessage> messages = [.. Enumerable.Range(0, view.Count).Select(index => view[index])];
            session.Ask(new ImapEffect.Change(Copy.Moving(messages, view, to)), changed =>
            {
                if (changed.Outcome == ChangeOutcome.Done)
                {
                    session.Ok("RENAME completed");
                }
                else if (changed.Outcome == ChangeOutcome.Conflict && attempt < Expunge.AttemptsMax)
                {
                    // Another session has removed one of the messages, so try again.
                    EmptyInbox(session, to, attempt + 1);
                }
                else
                {
                    Folders.Refuse(session, changed.Outcome);
                }
            });
        });
}
