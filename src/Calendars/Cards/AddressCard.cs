using System.Diagnostics.CodeAnalysis;
using FolkerKinzel.VCards;
using FolkerKinzel.VCards.Models.Properties;
using MailCluster.Calendars.Content;

namespace MailCluster.Calendars.Cards;

/// <summary>An address object resource (RFC 6352 §5.1): one vCard 3.0 or 4.0.</summary>
internal sealed class AddressCard(Component root)
{
    public Component Root => root;

    public string Uid => root.Text("UID") ?? "";

    public string Version => root.Text("VERSION")?.Trim() ?? "";

    /// <summary>Reads and validates data that is to be stored.</summary>
    public static bool TryParse(
        ReadOnlyMemory<byte> data,
        [NotNullWhen(true)] out AddressCard? card,
        [NotNullWhen(false)] out ContentProblem? problem)
    {
        var error = ContentProblem.ReadSingle(data, "VCARD", out var root);
        var parsed = error is null ? new AddressCard(root) : null;
        problem = parsed switch
        {
            null => Invalid(error!),
            { Version: "" } => Invalid("The card has no VERSION."),
            { Version: not ("3.0" or "4.0") } => new("supported-address-data", "Only vCard 3.0 and 4.0 are supported."),
            _ when string.IsNullOrWhiteSpace(parsed.Uid) || root.All("UID").Count() > 1 =>
                Invalid("The card must have exactly one UID."),
            { Uid.Length: > CalendarLimits.MaxUidLength } =>
                Invalid($"The UID is longer than {CalendarLimits.MaxUidLength} characters."),
            _ => null,
        };
        card = problem is null ? parsed : null;
        return problem is null;

        static ContentProblem Invalid(string message) => new("valid-address-data", message);
    }

    /// <summary>Reads data that was validated when it was stored.</summary>
    public static AddressCard Load(ReadOnlyMemory<byte> data) =>
        new(ContentReader.Parse(data) is [var first, ..] ? first : new("VCARD"));

    /// <summary>
    /// Returns the properties of a name with their text, for CARDDAV:prop-filter. A name without a group matches in
    /// every group (RFC 6352 §10.5.1).
    /// </summary>
    public IEnumerable<(ContentLine Line, string Text)> Find(string name)
    {
        var dot = name.LastIndexOf('.');
        return root.All(name[(dot + 1)..].ToUpperInvariant())
            .Where(line => dot < 0 || name[..dot].Equals(line.Group, StringComparison.OrdinalIgnoreCase))
            .Select(line => (line, Decode(line)));
    }

    /// <summary>
    /// The library decodes escapes, and the quoted-printable text that phones also write into newer cards. It gets
    /// one property at a time, as a note, because it drops properties that it does not know and would decode photos.
    /// </summary>
    private string Decode(ContentLine line)
    {
        var encoded = line.HasParameter("ENCODING", "QUOTED-PRINTABLE");
        if (!encoded && !line.Value.Contains('\\', StringComparison.Ordinal))
        {
            return line.Value;
        }

        var header = encoded
            ? $"2.1\r\nNOTE;ENCODING=QUOTED-PRINTABLE;CHARSET={line.Parameter("CHARSET") ?? "UTF-8"}"
            : $"{Version}\r\nNOTE";
        var cards = Vcf.Parse($"BEGIN:VCARD\r\nVERSION:{header}:{line.Value}\r\nEND:VCARD\r\n");
        return cards is [{ Notes: { } notes }] && notes.FirstOrDefault() is TextProperty { Value: { } text }
            ? text.ReplaceLineEndings("\n")
            : line.Text;
    }
}
