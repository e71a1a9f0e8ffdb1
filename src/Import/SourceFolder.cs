using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Frontend.Import;

/// <summary>A folder of another server's mailbox.</summary>
/// <param name="Name">As it is called here; INBOX is the one that mail arrives in.</param>
/// <param name="SpecialUse">Such as "\Sent" (RFC 6154 §2); null: nothing special.</param>
internal sealed record SourceFolder(string Name, string? SpecialUse, bool IsSubscribed, IMessageSource Messages)
{
    private static readonly Dictionary<string, string> UsualNames = new(StringComparer.OrdinalIgnoreCase)
    {
        ["Sent"] = "\\Sent", ["Sent Items"] = "\\Sent", ["Sent Messages"] = "\\Sent", ["Sent-Mail"] = "\\Sent",
        ["Drafts"] = "\\Drafts", ["Draft"] = "\\Drafts",
        ["Trash"] = "\\Trash", ["Deleted Items"] = "\\Trash", ["Deleted Messages"] = "\\Trash",
        ["Junk"] = "\\Junk", ["Spam"] = "\\Junk", ["Junk E-mail"] = "\\Junk", ["Junk Email"] = "\\Junk",
        ["Archive"] = "\\Archive", ["Archives"] = "\\Archive",
    };

    public bool IsInbox => Name == FolderName.Inbox;

    /// <summary>What a folder seems to be for, by its name; null: nothing special.</summary>
    public static string? UseOf(string name) => UsualNames.GetValueOrDefault(name);

    /// <summary>The nearest that a folder can be called here.</summary>
    /// <param name="levels">From the top.</param>
    public static string NameOf(IEnumerable<string> levels)
    {
        var name = string.Join(FolderName.Separator, levels.Where(static level => level.Length > 0).Select(
            static level => string.Concat(level.Select(static letter =>
                char.IsControl(letter) || letter is '*' or '%' or '\uFFFD' or FolderName.Separator ? '_' : letter))));
        return FolderName.Normalize(name);
    }
}
