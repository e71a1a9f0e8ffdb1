using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Shared.Sieve;

/// <summary>
/// Reads the folder names of scripts, for every command and test. A script from a server that separates levels with
/// dots says "Lists.a" or "INBOX.Lists.a" for "Lists/a".
/// </summary>
internal static class SieveFolderNames
{
    /// <summary>Returns the name of the folder that is meant. If there is none, it is the name to create.</summary>
    /// <param name="existing">The names of the mailbox's folders.</param>
    public static string Resolve(string written, IEnumerable<string> existing)
    {
        var name = FolderName.Normalize(written);
        var levels = FolderName.Normalize(written.Replace('.', FolderName.Separator));
        if (levels == name || !FolderName.IsValid(levels))
        {
            return name;
        }

        var names = existing.Select(FolderName.Normalize).ToHashSet();
        var top = FolderName.IsBelow(levels, FolderName.Inbox) ? levels[(FolderName.Inbox.Length + 1)..] : levels;
        if (((string[])[name, levels, FolderName.Normalize(top)]).FirstOrDefault(names.Contains) is { } found)
        {
            return found;
        }

        // A dot is an ordinary character in "Shops/example.com", and in "example.com" without a folder "example".
        var hasParent = FolderName.Parents(top).Any(names.Contains);
        return written.Contains(FolderName.Separator) || (top == levels && !hasParent) ? name
            : !hasParent && names.Any(static other => FolderName.IsBelow(other, FolderName.Inbox)) ? levels
            : FolderName.Parents(levels).Skip(1).Any(names.Contains) ? levels : top;
    }
}
