using System.Collections.Immutable;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Shared.Imap;

/// <summary>Folders by the names that clients say.</summary>
internal static class Folders
{
    /// <summary>Goes on with the folder, or answers NO.</summary>
    /// <param name="name">Null: its encoding is broken.</param>
    /// <param name="code">Response code of that NO, which says what the client may do (RFC 9051 §7.1).</param>
    public static void Find(ImapSession session, string? name, Action<FolderRow> then, string code = "NONEXISTENT") =>
        Find(session, name, (folder, _) => then(folder), code);

    /// <inheritdoc cref="Find(ImapSession, string?, Action{FolderRow}, string)"/>
    public static void Find(
        ImapSession session, string? name, Action<FolderRow, MailboxFolders> then, string code = "NONEXISTENT") =>
        session.Ask(new ImapEffect.ListFolders { Only = FolderName.Normalize(name ?? FolderName.Inbox) }, folders =>
        {
            if (name is not null && folders.Find(name) is { } folder)
            {
                then(folder, folders);
            }
            else
            {
                NotThere(session, code);
            }
        });

    public static void NotThere(ImapSession session, string code = "NONEXISTENT") =>
        session.No(code, "There is no such mailbox");

    /// <summary>The change's OK, or why it was not made.</summary>
    public static void Change(ImapSession session, MailboxChange change, string text) =>
        session.Ask(new ImapEffect.Change(change), changed =>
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

    /// <summary>True: answered with NO. One that the mailbox is known to have already can still be set.</summary>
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
                // NO says that nothing was changed (RFC 9051 §6.3.12); who gets no answer looks before it tries again.
                session.End(ConnectionEndReason.ServerFault, "[UNAVAILABLE] The result of the command is unknown");
                break;
            default:
                session.No("UNAVAILABLE", "Try again later");
                break;
        }
    }
}
