using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Shared.Learning;

/// <summary>The junk verdict that a user's action implies. The numbers are stored, and sent between nodes.</summary>
internal enum LessonKind
{
    None = 0,
    Junk = 1,
    NotJunk = 2,

    /// <summary>The user has answered or archived the message. This never replaces one of the other lessons.</summary>
    Wanted = 3,
}

internal enum FolderRole
{
    Other,
    Inbox,
    Junk,
    Trash,
}

/// <summary>Decides which IMAP commands teach the junk filters.</summary>
internal static class LessonRules
{
    /// <summary>A command on more messages teaches nothing, because nobody has looked at them all.</summary>
    public const int MessagesMax = 200;

    /// <summary>Clients that ignore special-use attributes create folders with these names.</summary>
    private static readonly string[] TrashNames =
    [
        "Trash", "Bin", "Deleted", "Deleted Items", "Deleted Messages", "Papierkorb", "Gelöschte Elemente",
        "Gelöschte Objekte", "Corbeille", "Éléments supprimés", "Papelera", "Elementos eliminados", "Cestino",
        "Posta eliminata", "Prullenbak", "Verwijderde items", "Lixeira", "Kosz", "Корзина", "Удаленные",
    ];

    private static readonly string[] JunkNames = ["Junk", "Spam", "Junk E-mail", "Junk Email", "Junk-E-Mail"];

    /// <summary>Those with "$" are in RFC 9051 §2.3.2. Thunderbird uses the others.</summary>
    private static readonly string[] JunkKeywords = ["$Junk", "Junk"];

    private static readonly string[] NotJunkKeywords = ["$NotJunk", "NonJunk", "NotJunk"];

    public static FolderRole RoleOf(FolderRow folder)
    {
        var top = Array.Find(FolderAccess.OwnName(folder).Split('/'), static level => !Is(level, "INBOX"));
        return Is(folder.SpecialUse, SpecialUses.Trash) || Is(top, TrashNames) ? FolderRole.Trash
            : Is(folder.SpecialUse, SpecialUses.Junk) || Is(top, JunkNames) ? FolderRole.Junk
            : folder.Id == FolderId.Inbox ? FolderRole.Inbox : FolderRole.Other;
    }

    /// <summary>COPY counts like MOVE, because older clients copy and then expunge.</summary>
    public static LessonKind OfCopy(FolderRole from, FolderRole to, int messages) => (from, to) switch
    {
        _ when messages > MessagesMax || from == to => LessonKind.None,
        (_, FolderRole.Junk) => LessonKind.Junk,
        (FolderRole.Junk, not FolderRole.Trash) => LessonKind.NotJunk,
        (FolderRole.Inbox, FolderRole.Other) => LessonKind.Wanted,
        _ => LessonKind.None,
    };

    /// <summary>A STORE that replaces all flags teaches nothing, because it repeats those that were there.</summary>
    public static LessonKind OfFlags(FlagChange change, int messages) =>
        (change.KeywordsAdded.Any(static name => Is(name, JunkKeywords)),
            change.KeywordsAdded.Any(static name => Is(name, NotJunkKeywords))) switch
        {
            _ when messages > MessagesMax || change.RemovesKeywords => LessonKind.None,
            (true, false) => LessonKind.Junk,
            (false, true) => LessonKind.NotJunk,
            (false, false) when (change.Added & MessageAttributes.Answered) != 0 => LessonKind.Wanted,
            _ => LessonKind.None,
        };

    private static bool Is(string? name, params string[] names) =>
        names.Contains(name, StringComparer.OrdinalIgnoreCase);
}
