using System.Text;
using MailCluster.Jmap.Core;
using MailCluster.Jmap.Emails;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Smtp.Grammar;
using MailCluster.Shared.Text;
using MimeKit;

namespace MailCluster.Jmap.Sending;

/// <summary>An address of an envelope, with its SMTP parameters (RFC 8621 §7).</summary>
internal sealed record EnvelopeAddress(string Email, JsonObject? Parameters = null)
{
    private const int LengthMax = 320;

    /// <summary>The form for SMTP. With A-labels, an international domain alone does not need SMTPUTF8.</summary>
    public string Path => SmtpAddress.Read(Email) is { Domain: { } domain } path
        ? SmtpAddress.Write(Ascii.IsValid(domain) ? path : path with { Domain = DomainName.ToAscii(domain) }) : Email;

    /// <summary>Also checks <see cref="Path"/>, because IDNA turns full-width characters into SMTP syntax.</summary>
    public static bool IsValid(string email) => email.Length <= LengthMax
        && SmtpAddress.Read(email) is { LocalPart.Length: > 0, Domain: not null } path
        && (email[0] == '"' || SmtpAddress.Write(path) == email) && SmtpAddress.IsWritable(email)
        && new EnvelopeAddress(email).Path is var sent && SmtpAddress.IsWritable(sent)
        && SmtpAddress.Read(sent).LocalPart == path.LocalPart;

    public static EnvelopeAddress? Read(JsonObject? json)
    {
        var fields = new JsonFields(json ?? []);
        var email = PastedAddress.Split(fields.RequiredText("email")).Email;
        var address = new EnvelopeAddress(email, fields.Map("parameters"));
        return fields.CheckProperties() is null && (address.Parameters ?? []).All(static pair =>
            pair.Key.Length > 0 && pair.Key.All(static c => char.IsAsciiLetterOrDigit(c) || c == '-')
            && (pair.Value is null || (pair.Value.AsText() is { } value
                && (Ascii.IsValid(value) || value.StartsWith("utf-8;", StringComparison.OrdinalIgnoreCase)))))
            ? address : null;
    }

    /// <summary>Returns the argument of MAIL or RCPT, which the SMTP session parses and checks.</summary>
    /// <param name="needed">The parameters that the message needs, whatever the client has sent.</param>
    public string ToArgument(params string[] needed) => string.Join(' ', needed
        .Concat((Parameters ?? []).Select(static pair => Encode(pair.Key.ToUpperInvariant(), pair.Value.AsText())))
        .DistinctBy(static parameter => parameter.Split('=')[0]).Prepend($"<{Path}>"));

    public JsonObject ToJson() => new() { ["email"] = Email, ["parameters"] = Parameters?.DeepClone() };

    private static string Encode(string name, string? value) => value is null ? name
        : name == "ORCPT" && value.StartsWith("utf-8;", StringComparison.OrdinalIgnoreCase)
            ? $"{name}={OriginalRecipient.Encode(value, isSmtpUtf8: false)}"
        : $"{name}={Xtext.Encode(value)}";
}

/// <summary>The envelope of a submission (RFC 8621 §7).</summary>
internal sealed record Envelope(EnvelopeAddress From, EnvelopeAddress[] To)
{
    /// <summary>Reads the property "envelope". Returns null if it is missing or invalid.</summary>
    public static Envelope? Read(JsonFields submission)
    {
        if (submission.Map("envelope") is not { } json)
        {
            return null;
        }

        var fields = new JsonFields(json);

        // aerc 0.20 writes the name in lower case.
        var from = EnvelopeAddress.Read(fields.Map("mailFrom") ?? fields.Map("mailfrom"));
        var to = Array.ConvertAll(fields.Require("rcptTo").Objects("rcptTo") ?? [], EnvelopeAddress.Read);
        if (from is not null && (from.Email.Length == 0 || EnvelopeAddress.IsValid(from.Email))
            && !to.Contains(null) && fields.CheckProperties() is null)
        {
            return new(from, [.. to.OfType<EnvelopeAddress>()]);
        }

        submission.Refuse("envelope", "must have an address in mailFrom, and an array of addresses in rcptTo");
        return null;
    }

    /// <summary>Lists the properties of the Email that keep it from being sent.</summary>
    /// <param name="needsEnvelope">The envelope comes from the header, so no address may be lost or in doubt.</param>
    public static string[] FindInvalid(HeaderList header, bool needsEnvelope)
    {
        var origin = OriginOf(header);
        HeaderId[] fields = needsEnvelope
            ? [HeaderId.From, HeaderId.Sender, HeaderId.To, HeaderId.Cc, HeaderId.Bcc] : [HeaderId.From];
        return
        [
            .. from id in fields
               where AddressesIn(header, id) is not { } found
                   || (id is HeaderId.From or HeaderId.Sender && header.Count(field => field.Id == id) > 1)
                   || (needsEnvelope && id == origin && found.Count > 1)
               select id.ToString().ToLowerInvariant(),
        ];
    }

    /// <summary>Generates the envelope from a header for which <see cref="FindInvalid"/> lists nothing.</summary>
    public static Envelope Of(HeaderList header, Identity identity) => new(
        new(AddressesIn(header, OriginOf(header)) is [var author] && EnvelopeAddress.IsValid(author)
            && identity.Allows(author) ? author : identity.Email),
        [
            .. new[] { HeaderId.To, HeaderId.Cc, HeaderId.Bcc }.SelectMany(id => AddressesIn(header, id)!)
                .DistinctBy(DomainName.FoldAddress).Select(static address => new EnvelopeAddress(address)),
        ]);

    public JsonObject ToJson() => new()
    {
        ["mailFrom"] = From.ToJson(),
        ["rcptTo"] = new JsonArray([.. To.Select(static one => one.ToJson())]),
    };

    private static HeaderId OriginOf(HeaderList header) =>
        header.Contains(HeaderId.Sender) ? HeaderId.Sender : HeaderId.From;

    /// <summary>Returns null if a field is malformed. TryParse would skip a malformed address in a list.</summary>
    private static List<string>? AddressesIn(HeaderList header, HeaderId id)
    {
        try
        {
            return
            [
                .. header.Where(field => field.Id == id && !string.IsNullOrWhiteSpace(field.Value))
                    .SelectMany(static field => InternetAddressList.Parse(field.RawValue).Mailboxes)
                    .Select(static mailbox => mailbox.Address),
            ];
        }
        catch (ParseException)
        {
            return null;
        }
    }
}
