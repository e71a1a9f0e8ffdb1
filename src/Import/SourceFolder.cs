using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Import;

/// <summary>A folder of another server's mailbox.</summary>
/// <param name="Name">The name that the folder gets on this server; INBOX for the inbox.</param>
/// <param name="SpecialUse">A special-use attribute such as "\Sent" (RFC 6154 §2), or null.</param>
internal sealed record SourceFolder(string Name, string? SpecialUse, bool IsSubscribed, IMessageSource Messages)
{
    /// <summary>Names that mail clients give their special folders, in English and in other common languages.</summary>
    private static readonly Dictionary<string, string> UsualNames = new (string Use, string[] Names)[]
    {
        ("\\Sent", [
            "Sent", "Sent Items", "Sent Messages", "Sent Mail", "Sent-Mail", "Gesendet", "Gesendete Elemente",
            "Gesendete Objekte", "Envoyés", "Éléments envoyés", "Enviados", "Elementos enviados", "Itens Enviados",
            "Posta inviata", "Verzonden items"]),
        ("\\Drafts", ["Drafts", "Draft", "Entwürfe", "Brouillons", "Borradores", "Rascunhos", "Bozze", "Concepten"]),
        ("\\Trash", [
            "Trash", "Deleted Items", "Deleted Messages", "Papierkorb", "Gelöschte Elemente", "Gelöschte Objekte",
            "Corbeille", "Éléments supprimés", "Papelera", "Elementos eliminados", "Lixeira", "Cestino",
            "Posta eliminata", "Prullenbak", "Verwijderde items"]),
        (SpecialUses.Junk, [
            "Junk", "Spam", "Junk E-mail", "Junk Email", "Junk Mail", "Bulk Mail", "Junk-E-Mail",
            "Courrier indésirable", "Correo no deseado", "Posta indesiderata", "Ongewenste e-mail"]),
        ("\\Archive", ["Archive", "Archives", "Archiv"]),
    }.SelectMany(static usual => usual.Names, static (usual, name) => (Name: name, usual.Use))
        .ToDictionary(static usual => usual.Name, static usual => usual.Use, StringComparer.OrdinalIgnoreCase);

    /// <summary>False if the special use is guessed from the name.</summary>
    public bool IsUseDeclared { get; init; }

    public bool IsInbox => Name == FolderName.Inbox;

    /// <summary>Guesses a folder's special use from its name. Returns null for an ordinary folder.</summary>
    public static string? UseOf(string name) => UsualNames.GetValueOrDefault(
        FolderName.IsBelow(name, FolderName.Inbox) ? name[(FolderName.Inbox.Length + 1)..] : name);

    /// <summary>
    /// Keeps each special use only on the best candidates: declared ones first, then non-empty ones. Mailboxes often
    /// have an empty "Sent" that the server created next to the "Sent Items" that the client uses.
    /// </summary>
    /// <param name="claims">
    /// IsDeclared is true if the server reported the use (RFC 6154), and false for a guess.
    /// </param>
    public static IReadOnlyList<SourceFolder> WithBestUses(
        IReadOnlyList<(SourceFolder Folder, bool IsDeclared, bool HasMessages)> claims)
    {
        var best = claims.GroupBy(static claim => claim.Folder.SpecialUse ?? "").ToDictionary(
            static group => group.Key,
            static group => group.Max(static claim => (claim.IsDeclared, claim.HasMessages)));
        return
        [
            .. claims.Select(claim => (claim.IsDeclared, claim.HasMessages) == best[claim.Folder.SpecialUse ?? ""]
                ? claim.Folder with { IsUseDeclared = claim.IsDeclared || claim.Folder.IsUseDeclared }
                : claim.Folder with { SpecialUse = null }),
        ];
    }

    /// <summary>Returns a warning if <see cref="NameOf"/> replaces characters of these levels.</summary>
    public static IEnumerable<string> NameWarnings(IEnumerable<string> levels) =>
        levels.Where(static level => !level.All(IsKept)).Select(static level =>
            $"\"{level}\" has characters that a folder name cannot have here. They were replaced with \"_\".");

    /// <summary>Builds a valid folder name, replacing characters that are not allowed with "_".</summary>
    /// <param name="levels">The parts of the path, from the top level down.</param>
    public static string NameOf(IEnumerable<string> levels)
    {
        var name = string.Join(FolderName.Separator, levels.Where(static level => level.Length > 0).Select(
            static level => string.Concat(level.Select(static letter => IsKept(letter) ? letter : '_'))));
        return FolderName.Normalize(name);
    }

    private static bool IsKept(char letter) => FolderName.IsAllowed(letter) && letter != FolderName.Separator;
}
