using System.Collections.Immutable;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Shared.Imap;

/// <summary>Helpers that look up folders by name and turn the outcome of a change into a reply.</summary>
internal static class Folders
{
    /// <summary>Looks up a folder and continues with it, or replies NO if it does not exist.</summary>
    /// <param name="name">The folder name, or null if it could not be decoded.</param>
    /// <param name="needs">The command is refused without these rights on the folder.</param>
    public static void Find(ImapSession session, string? name, AccessRights needs, Action<FolderRow> then) =>
        Find(session, name, needs, (folder, _) => then(folder));

    /// <inheritdoc cref="Find(ImapSession, string?, AccessRights, Action{FolderRow})"/>
    public static void Find(
        ImapSession session, string? name, AccessRights needs, Action<FolderRow, MailboxFolders> then) =>
        Find(session, name, needs, willOpen: false, then);

    /// <summary>Finds a folder that the command opens next, so that both can share a read.</summary>
    public static void FindToOpen(ImapSession session, string? name, Action<FolderRow, MailboxFolders> then) =>
        Find(session, name, AccessRights.Read, willOpen: name is not null, then);

    private static void Find(
        ImapSession session, string? name, AccessRights needs, bool willOpen,
        Action<FolderRow, MailboxFolders> then) =>
        session.Ask(Lookup(name, needs) with { WillOpen = willOpen }, folders =>
        {
            if (name is not null && folders.Find(name) is { } folder)
            {
                then(folder, folders);
            }
            else
            {
                // The target of APPEND or COPY could be created first (RFC 9051 §7.1).
                NotThere(session, needs == AccessRights.Insert ? "TRYCREATE" : AccessDenial.NotFound.Code);
            }
        });

    public static ImapEffect.ListFolders Lookup(string? name, AccessRights needs) =>
        new() { Only = FolderName.Normalize(name ?? FolderName.Inbox), Needs = name is null ? default : needs };

    /// <summary>Refuses a change to a folder that is selected read-only.</summary>
    public static void RefuseReadOnly(ImapSession session) => session.No(
        session.Selection!.Rights.HasAny(AccessRules.Changing) ? "CANNOT" : "NOPERM", "The mailbox is open read-only");

    public static void NotThere(ImapSession session, string code = "NONEXISTENT") =>
        session.No(code, AccessDenial.NotFound.Text);

    /// <summary>Requests a change, and replies with OK or with the reason for its failure.</summary>
    public static void Change(ImapSession session, MailboxChange change, string text) =>
        Change(session, new ImapEffect.Change(change), text);

    /// <inheritdoc cref="Change(ImapSession, MailboxChange, string)"/>
    public static void Change(ImapSession session, ImapEffect.Question<MailboxChanged> change, string text) =>
        session.Ask(change, changed =>
        {
            if (changed.Outcome == ChangeOutcome.Done)
            {
                session.Ok(text);
            }
            else
            {
                Refuse(session, changed.Outcome);
            }
        });

    /// <summary>
    /// Replies NO and returns true if a keyword is too long. Keywords that the selected mailbox already has are
    /// allowed.
    /// </summary>
    public static bool RefusesLongKeyword(ImapSession session, ImmutableArray<string> keywords)
    {
        foreach (var keyword in keywords)
        {
            if (keyword.Length > FolderBook.KeywordLengthMax
                && session.Selection?.View.Keywords.Contains(keyword) != true)
            {
                session.No("LIMIT", $"A keyword can have at most {FolderBook.KeywordLengthMax} characters");
                return true;
            }
        }

        return false;
    }

    public static void Refuse(ImapSession session, ChangeOutcome outcome)
    {
        switch (outcome)
        {
            case ChangeOutcome.Conflict:
                session.No("EXPUNGEISSUED", "Another session has changed the mailbox; try again");
                break;
            case ChangeOutcome.LimitReached:
                session.No("LIMIT", "The limit on mailboxes, keywords or UIDs has been reached");
                break;
            case ChangeOutcome.OverQuota:
                session.No("OVERQUOTA", "The mailbox is full");
                break;
            case ChangeOutcome.Unknown:
                // NO would mean that nothing changed (RFC 9051 §6.3.12). After a disconnect, clients check first.
                session.End(ConnectionEndReason.ServerFault, "[UNAVAILABLE] The result of the command is unknown");
                break;
            default:
                session.No("UNAVAILABLE", "Try again later");
                break;
        }
    }
}
