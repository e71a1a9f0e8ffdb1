using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Shared.Learning;

/// <summary>The junk verdict that a user's action implies. The numbers are stored, and sent between nodes.</summary>
internal enum LessonKind
{
    None = 0,
    Junk = 1,

    /// <summary>The user has rescued the message. With a change of flags, this only withdraws a junk lesson.</summary>
    NotJunk = 2,

    /// <summary>The user has answered or archived the message. This never replaces one of the other lessons.</summary>
    Wanted = 3,

    /// <summary>The user has read the message, and still has it in the inbox. A job finds these.</summary>
    Kept = 4,

    /// <summary>
    /// The user has moved the message from Junk to an ordinary folder. This ends the user's junk verdict on its sender.
    /// </summary>
    Retraction = 5,
}

internal enum FolderRole
{
    Other,
    Inbox,
    Junk,
    Trash,
    Archive,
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
        "Posta eliminata", "Prullenbak", "Verwijderde items", "Lixeira", "Kosz", "Корзина", "Удаленные", "Удалённые",
        "Kuka", "Törölt elemek", "Koš", "Kôš", "Odstraněná pošta", "Elementy usunięte", "Papperskorg", "Papperskorgen",
        "Borttaget", "Papirkurv", "Slettet post", "Slettede elementer", "Roskakori", "Poistetut", "Itens Excluídos",
        "Itens Eliminados", "Çöp Kutusu", "Silinmiş Öğeler", "Coș de gunoi", "Кошик", "ゴミ箱", "ごみ箱", "已删除",
        "已删除邮件", "휴지통",
    ];

    private static readonly string[] JunkNames = ["Junk", "Spam", "Junk E-mail", "Junk Email", "Junk-E-Mail"];

    /// <summary>"$Junk" is in RFC 9051 §2.3.2. Thunderbird uses the other one.</summary>
    private static readonly string[] JunkKeywords = ["$Junk", "Junk"];

    public static FolderRole RoleOf(FolderRow folder)
    {
        var levels = Array.FindAll(FolderAccess.OwnName(folder).Split('/'), static level => !Is(level, "INBOX"));
        var top = levels.FirstOrDefault();

        // Thunderbird and Roundcube archive into folders for years and months, such as "Archives/2026/2026-12".
        var isArchive = Is(top, "Archive", "Archives")
            && levels.Skip(1).All(static level => level.All(static one => one == '-' || char.IsAsciiDigit(one)));
        return Is(folder.SpecialUse, SpecialUses.Trash) || Is(top, TrashNames) ? FolderRole.Trash
            : Is(folder.SpecialUse, SpecialUses.Junk) || Is(top, JunkNames) ? FolderRole.Junk
            : Is(folder.SpecialUse, SpecialUses.Archive) || isArchive ? FolderRole.Archive
            : folder.Id == FolderId.Inbox ? FolderRole.Inbox : FolderRole.Other;
    }

    /// <summary>
    /// COPY counts like MOVE, because older clients copy and then expunge. A folder without a role does not make a
    /// message wanted, because it may be Junk or Trash in another language.
    /// </summary>
    public static LessonKind OfCopy(FolderRole from, FolderRole to, int messages) => (from, to) switch
    {
        _ when messages > MessagesMax || from == to => LessonKind.None,
        (_, FolderRole.Junk) => LessonKind.Junk,
        (FolderRole.Junk, FolderRole.Inbox or FolderRole.Archive) => LessonKind.NotJunk,
        (FolderRole.Junk, FolderRole.Other) => LessonKind.Retraction,
        (_, FolderRole.Archive) => LessonKind.Wanted,
        _ => LessonKind.None,
    };

    /// <summary>
    /// A STORE that replaces all flags teaches nothing, because it repeats those that were there. Neither do "NonJunk"
    /// and "$NotJunk", which the filters of mail clients set on mail that nobody has seen.
    /// </summary>
    public static LessonKind OfFlags(FlagChange change, int messages) =>
        messages > MessagesMax || change.RemovesKeywords ? LessonKind.None
        : change.KeywordsAdded.Any(static name => Is(name, JunkKeywords)) ? LessonKind.Junk
        : change.KeywordsRemoved.Any(static name => Is(name, JunkKeywords)) ? LessonKind.NotJunk
        : (change.Added & MessageAttributes.Answered) != 0 ? LessonKind.Wanted
        : LessonKind.None;

    private static bool Is(string? name, params string[] names) =>
        names.Contains(name, StringComparer.OrdinalIgnoreCase);
}
