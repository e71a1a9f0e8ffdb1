namespace MailCluster.Shared.Sharing;

/// <summary>Reads and writes rights as the letters of RFC 4314 §2.1.</summary>
internal static class RightsText
{
    /// <summary>The letter at index n stands for bit n of <see cref="AccessRights"/>.</summary>
    private const string Letters = "lrswipkxtea";

    /// <summary>"c" and "d" of RFC 2086. RFC 4314 §2.1.1 lets the server choose which of them includes "x".</summary>
    private const AccessRights OldCreate = AccessRights.CreateFolder | AccessRights.DeleteFolder;

    private const AccessRights OldDelete = AccessRights.DeleteMessages | AccessRights.Expunge;

    /// <summary>Returns false if a letter is not a right.</summary>
    public static bool TryParse(string text, out AccessRights rights)
    {
        rights = AccessRights.None;
        foreach (var letter in text)
        {
            var index = Letters.IndexOf(letter, StringComparison.Ordinal);
            if (index < 0 && letter is not ('c' or 'd'))
            {
                return false;
            }

            rights |= index >= 0 ? (AccessRights)(1 << index) : letter == 'c' ? OldCreate : OldDelete;
        }

        return true;
    }

    public static string Format(AccessRights rights) =>
        string.Concat(Letters.Where((_, index) => rights.Has((AccessRights)(1 << index))));

    /// <summary>Adds "c" and "d" if any of their rights is present, as IMAP requires (RFC 4314 §2.1.1).</summary>
    public static string FormatForImap(AccessRights rights) =>
        Format(rights) + (rights.HasAny(OldCreate) ? "c" : "") + (rights.HasAny(OldDelete) ? "d" : "");
}
