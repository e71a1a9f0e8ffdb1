using System.Text;
using MailCluster.Import.Passes;
using MailCluster.Shared.Imap;

namespace MailCluster.Import;

/// <summary>
/// Reads the IMAP METADATA in the file of Dovecot's mail_attribute_dict. Lines with a key, such as
/// "priv/GUID/comment", alternate with lines with a value. The GUID is that of the folder's dovecot-uidlist.
/// </summary>
internal static class DovecotAttributes
{
    /// <summary>Stands in for the GUID of the server entries, which Dovecot keeps with the inbox.</summary>
    public const string Server = "";

    private const string FileName = "dovecot-attributes";
    private const string ServerPrefix = "vendor/vendor.dovecot/pvt/server/";
    private const int OctetsMax = 16 * 1024 * 1024;

    /// <summary>Returns the entries by GUID, or null if there is no readable file.</summary>
    public static ILookup<string, Annotation>? Read(string maildir, IEnumerable<string?> guids, Action<string> warn)
    {
        var file = MaildirPaths.HomesOf(maildir).Select(static home => new FileInfo(Path.Combine(home, FileName)))
            .FirstOrDefault(static each => each.Exists);
        try
        {
            // A pipe has the length 0, and opening it could block.
            var entries = file is null ? null
                : file.LinkTarget is not null || file.Length > OctetsMax
                    ? throw new IOException("It is a link, or larger than 16 MiB.")
                : Parse(file.Length == 0 ? "" : File.ReadAllText(file.FullName, Encoding.Latin1));
            foreach (var lost in entries?.ExceptBy([Server, .. guids], static same => same.Key) ?? [])
            {
                warn($"the metadata {string.Join(", ", lost.Select(static entry => entry.Name))} in {FileName} was "
                    + $"not imported, because no folder has the GUID {lost.Key}.");
            }

            return entries;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            warn($"the metadata in {file} was not imported. {fault.Message}");
            return null;
        }
    }

    private static ILookup<string, Annotation> Parse(string text) => text.Split('\n').Chunk(2)
        .Where(static lines => lines is not [""])
        .Select(static lines => lines is [var key, var value]
            && Unescape(key).ToLowerInvariant().Split('/', 3) is [("priv" or "shared") and var kind, var guid, var name]
                ? EntryOf(kind == "priv" ? "/private/" : "/shared/", guid, name, Unescape(value))
                : throw new IOException("It is damaged."))
        .Where(static each => !MetadataImport.IsInternal(each.Entry.Name))
        .ToLookup(static each => each.Guid, static each => each.Entry);

    private static (string Guid, Annotation Entry) EntryOf(string kind, string guid, string name, string value) =>
        name.StartsWith(ServerPrefix, StringComparison.Ordinal)
            ? (Server, new(kind + name[ServerPrefix.Length..], Encoding.Latin1.GetBytes(value)))
            : (guid, new(kind + name, Encoding.Latin1.GetBytes(value)));

    /// <summary>Dovecot writes a control character as the byte 1 and a letter or digit.</summary>
    private static string Unescape(string text) => new StringBuilder(text).Replace("\u0001n", "\n")
        .Replace("\u0001r", "\r").Replace("\u0001t", "\t").Replace("\u00010", "\0").Replace("\u00011", "\u0001")
        .ToString();
}
