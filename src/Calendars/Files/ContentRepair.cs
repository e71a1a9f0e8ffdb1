using System.Text;
using MailCluster.Shared.Text;

namespace MailCluster.Calendars;

/// <summary>
/// Repairs the text of one item from a client or a message, as an import does. The methods return null if it cannot be
/// repaired. The caller still has to validate the result.
/// </summary>
internal static class ContentRepair
{
    /// <param name="charset">The charset parameter of the Content-Type, if any.</param>
    public static byte[]? Calendar(ReadOnlyMemory<byte> data, string? charset)
    {
        if (Read(data, charset, "VCALENDAR") is not var (root, cleaner) || root.Line("END") is not null)
        {
            return null;
        }

        var result = new Component("VCALENDAR");
        if (root.Line("VERSION") is null)
        {
            result.Add("VERSION", "2.0");
        }

        foreach (var line in root.Lines.Where(line => line.Name.Length > 0).Select(cleaner.Clean).OfType<ContentLine>())
        {
            result.Add(line);
        }

        var seen = new HashSet<string>();
        foreach (var child in root.Children)
        {
            // A broken zone is left out. An item that needs it is then refused, unless the zone's name is known.
            var clean = cleaner.Clean(child, out var problem);
            if (problem is not null && child.Name != "VTIMEZONE")
            {
                return null;
            }

            if (problem is null && seen.Add(clean.ToString()))
            {
                result.Add(clean);
            }
        }

        return result.ToBytes();
    }

    /// <param name="charset">The charset parameter of the Content-Type, if any.</param>
    public static byte[]? Card(ReadOnlyMemory<byte> data, string? charset) =>
        Read(data, charset, "VCARD") is var (root, cleaner) && cleaner.Clean(root, out var problem) is var card
        && problem is null
            ? CardFileItems.Storable(card).ToBytes()
            : null;

    private static (Component Root, LineCleaner Cleaner)? Read(ReadOnlyMemory<byte> data, string? charset, string name)
    {
        // Many programs label whatever they send as UTF-8 or ASCII, so those labels prove nothing.
        var encoding = MailCharset.Find(charset) is { CodePage: not (65001 or 20127) } named ? named : null;
        try
        {
            data = encoding is { CodePage: >= 50220 and <= 50229 or 52936 }
                ? Encoding.UTF8.GetBytes(encoding.GetString(data.Span)) // These encodings have only ASCII bytes.
                : ImportFile.AsSaved(data).TrimEnd([(byte)0, (byte)0x1A]);
        }
        catch (ImportFileException)
        {
            return null;
        }

        return !ContentProblem.HasTooManyLines(data.Span) && ContentReader.Parse(data) is [var root]
            && root.Name == name
            ? (root, new LineCleaner(encoding))
            : null;
    }
}
