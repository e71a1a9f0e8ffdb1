using System.Security.Cryptography;
using System.Text;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Text;

namespace MailCluster.Admin.Migration.Exports;

/// <summary>The file names of an export. No name that a user has chosen can leave its directory.</summary>
internal static class ExportNames
{
    public const string Summary = "export.json";
    public const string Users = "users.csv";
    public const string Aliases = "aliases.csv";
    public const string Ids = "ids.json";
    public const string Mail = "mail";
    public const string Collections = "collections";

    /// <summary>The file in a user's directory of collections that lists them.</summary>
    public const string CollectionList = "collections.json";

    /// <summary>
    /// The file in each Maildir folder, and the suffix of the file beside each mbox, with its details.
    /// </summary>
    public const string FolderDetails = "mailcluster-folder";

    /// <summary>File systems allow 255 bytes. This leaves room for a prefix and the suffixes.</summary>
    private const int LengthMax = 200;

    /// <summary>A local part cannot start with a dot, but it may contain "/".</summary>
    public static string OfMailbox(string localPart, string domain) =>
        $"{Mail}/{DomainName.ToAscii(domain)}/"
        + localPart.Replace("%", "%25", StringComparison.Ordinal).Replace("/", "%2F", StringComparison.Ordinal);

    public static string OfSettings(int part) => FormattableString.Invariant($"settings/{part}.json");

    public static string OfSecrets(int part) => FormattableString.Invariant($"secrets/{part}.bin");

    public static string OfCollections(string localPart, string domain) =>
        Collections + OfMailbox(localPart, domain)[Mail.Length..];

    /// <summary>
    /// Returns the levels in modified UTF-7, joined by dots, as in Maildir++. Dots and backslashes within a level are
    /// encoded too. A name that is too long is cut off and ends in a digest.
    /// </summary>
    public static string OfFolder(string name)
    {
        var encoded =
            string.Join('.', name.Split(FolderName.Separator).Select(static level => ModifiedUtf7.Encode(level)
            .Replace(".", "&AC4-", StringComparison.Ordinal).Replace("\\", "&AFw-", StringComparison.Ordinal)));
        return encoded.Length <= LengthMax
            ? encoded
            : $"{encoded[..(LengthMax - 33)]}~"
                + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(name)), 0, 16);
    }
}
