using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Shared.Imap.Commands;

/// <summary>
/// CREATE (RFC 9051 §6.3.4). Missing parents are created too, and a trailing separator is ignored. A parameter such as
/// "(USE (\Sent))" sets the special use (RFC 6154 §3).
/// </summary>
internal static class Create
{
    public static readonly ImapCommandSpec Spec = new("CREATE", ImapStates.LoggedIn, ImapUpdates.None, Execute);

    private static void Execute(ImapSession session, ref ImapArguments arguments)
    {
        string? use = null;
        if (!arguments.TryTakeFolder(session.IsUtf8, out var text)
            || (arguments.TryTakeSpace() && !TryTakeUse(ref arguments, out use)) || !arguments.IsAtEnd)
        {
            session.Bad("CREATE expects a mailbox name and an optional USE list");
            return;
        }

        if (use is not null && !SpecialUses.Assignable.Contains(use, StringComparer.OrdinalIgnoreCase))
        {
            session.No("USEATTR", "Unsupported special-use attribute");
            return;
        }

        var name = FolderName.Normalize(text?.TrimEnd(FolderName.Separator) ?? "");
        if (!FolderName.IsValid(name))
        {
            session.No("CANNOT", "Invalid mailbox name");
            return;
        }

        session.Ask(new ImapEffect.ListFolders(), folders =>
        {
            if (folders.Find(name) is not null)
            {
                session.No(AccessDenial.Exists);
            }
            else if (folders.Namespace?.Contains(name) != true)
            {
                Run(session, name, new ImapEffect.Change(new MailboxChange.CreateFolders(
                    [.. folders.MissingFor(name).Select(each => new NewFolder(each, each == name ? use : null))])));
            }
            else if (use is null)
            {
                Run(session, name, new ImapEffect.CreateShared(name));
            }
            else
            {
                session.No("USEATTR", "Another user's mailbox cannot get a special use");
            }
        });
    }

    private static void Run(ImapSession session, string name, ImapEffect.Question<MailboxChanged> create) =>
        session.Ask(create, changed =>
        {
            if (changed.Outcome == ChangeOutcome.Done)
            {
                session.Ask(
                    Folders.Lookup(name, AccessRights.Lookup), now => Complete(session, now.Find(name)),
                    () => Complete(session, null));
            }
            else
            {
                Folders.Refuse(session, changed.Outcome);
            }
        });

    /// <summary>Sends the OK with the new folder's MAILBOXID (RFC 8474 §4.1).</summary>
    private static void Complete(ImapSession session, FolderRow? folder) => session.Ok(
        "CREATE completed", folder is null ? null : $"MAILBOXID ({ObjectIds.Of(folder, folder.UidValidity)})");

    /// <param name="use">
    /// Null for an empty list. Several uses are joined by spaces, which the caller then rejects.
    /// </param>
    private static bool TryTakeUse(ref ImapArguments arguments, out string? use)
    {
        use = null;
        if (!arguments.TryTake((byte)'(') || !arguments.TryTakeWord("USE"u8) || !arguments.TryTakeSpace()
            || !arguments.TryTake((byte)'('))
        {
            return false;
        }

        var uses = new List<string>();
        while (!arguments.TryTake((byte)')'))
        {
            if (!arguments.TryTake((byte)'\\') || !arguments.TryTakeAtom(out var name))
            {
                return false;
            }

            uses.Add("\\" + name);
            _ = arguments.TryTakeSpace();
        }

        use = uses.Count == 0 ? null : string.Join(' ', uses);
        return arguments.TryTake((byte)')');
    }
}
