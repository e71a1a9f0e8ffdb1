using System.Collections.Immutable;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Shared.Imap;

/// <summary>Helpers that look up folders by name and turn the outcome of a change into a reply.</summary>
internal static class Folders
{
    /// <summary>Looks up a folder and continues with it, or replies NO if it does not exist.</summary>
    /// <param name="name">The folder name, or null if it could not be decoded.</param>
    /// <param name="code">The response code for the NO reply (RFC 9051 §7.1).</param>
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

    /// <summary>Requests a change, and replies with OK or with the reason for its failure.</summary>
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
