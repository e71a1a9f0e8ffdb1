using System.Text;
using MailCluster.Calendars.Content;
using MailCluster.Shared.Text;

namespace MailCluster.Calendars.Files;

/// <summary>
/// Repairs the text of one item from a client or a message, as an import does. The methods return null if it cannot be
/// repaired. The caller still has to validate the result.
/// </summary>
internal static class ContentRepair
{
    /// <summary>Repairs an iTIP message, which keeps its METHOD.</summary>
    /// <param name="charset">The charset parameter of the Content-Type, if any.</param>
    public static byte[]? Message(ReadOnlyMemory<byte> data, string? charset) => Clean(data, charset, null)?.ToBytes();

    /// <summary>Repairs an item to store. A reply or a cancellation keeps its METHOD, and is refused.</summary>
    /// <param name="storedUid">The UID of the item that is replaced. Data without a UID gets it.</param>
    public static byte[]? Calendar(ReadOnlyMemory<byte> data, string? charset, string? storedUid = null)
    {
        var calendar = Clean(data, charset, storedUid);
        if (calendar is not null && CalendarFileItems.HasEntries(calendar))
        {
            calendar.Remove("METHOD");
        }

        return calendar?.ToBytes();
    }

    /// <param name="storedUid">The UID of the card that is replaced. A card without a UID gets it.</param>
    public static byte[]? Card(ReadOnlyMemory<byte> data, string? charset, string? storedUid = null) =>
        Read(data, charset) is ([{ Name: "VCARD" } root], var cleaner)
        && cleaner.Clean(root, out var problem) is var card && problem is null
            ? CardFileItems.Storable(card, storedUid).ToBytes()
            : null;

    private static Component? Clean(ReadOnlyMemory<byte> data, string? charset, string? storedUid)
    {
        // Some programs write one VCALENDAR for each instance, and others write none.
        if (Read(data, charset) is not ({ Count: > 0 } roots, var cleaner)
            || roots.Exists(root => root.Name == "VCARD" || root.Line("END") is not null))
        {
            return null;
        }

        var calendars = roots.FindAll(root => root.Name == "VCALENDAR");
        if (calendars.DistinctBy(root => root.Text("METHOD")).Count() > 1)
        {
            return null;
        }

        var (result, header) = (new Component("VCALENDAR"), calendars.FirstOrDefault() ?? new("VCALENDAR"));
        if (header.Line("VERSION") is null)
        {
            result.Add("VERSION", "2.0");
        }

        foreach (var line in header.Lines.Where(one => one.Name.Length > 0).Select(cleaner.Clean).OfType<ContentLine>())
        {
            result.Add(line);
        }

        var seen = new HashSet<string>();
        foreach (var child in roots.SelectMany(root => root.Name == "VCALENDAR" ? root.Children : [root]))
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

        var items = result.Children.Where(CalendarObject.IsItem).ToList();
        if (items is [var only] && string.IsNullOrWhiteSpace(only.Text("UID")))
        {
            only.Set(ContentLine.CreateText("UID", storedUid ?? LineCleaner.Digest(only)));
        }

        var superseded = items.GroupBy(item => (item.Name, Uid: item.Text("UID"), item.Text("RECURRENCE-ID")))
            .Where(same => !string.IsNullOrWhiteSpace(same.Key.Uid)).SelectMany(Superseded).ToHashSet();
        result.RemoveChildren(superseded.Contains);
        return result;
    }

    /// <summary>Returns the versions of an instance that have a lower SEQUENCE, or repeat another one.</summary>
    private static IEnumerable<Component> Superseded(IEnumerable<Component> versions)
    {
        var latest = versions.MaxBy(CalendarFileItems.SequenceOf)!;
        var (sequence, digest) = (CalendarFileItems.SequenceOf(latest), LineCleaner.Digest(latest));
        return versions.Where(item => item != latest
            && (CalendarFileItems.SequenceOf(item) < sequence || LineCleaner.Digest(item) == digest));
    }

    private static (List<Component> Roots, LineCleaner Cleaner)? Read(ReadOnlyMemory<byte> data, string? charset)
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

        return ContentProblem.HasTooManyLines(data.Span)
            ? null
            : (ContentReader.Parse(data), new LineCleaner(encoding));
    }
}
