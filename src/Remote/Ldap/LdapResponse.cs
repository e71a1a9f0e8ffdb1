using System.Formats.Asn1;
using System.Text;

namespace MailCluster.Remote.Ldap;

/// <summary>A message from the server (RFC 4511 §4.1.1).</summary>
internal abstract record LdapResponse(int Id)
{
    private static readonly Asn1Tag ReferralTag = new(TagClass.ContextSpecific, 3);
    private static readonly Asn1Tag ControlsTag = new(TagClass.ContextSpecific, 0);

    /// <summary>Returns the length of the header that starts with these two bytes.</summary>
    /// <exception cref="LdapException">The bytes do not start an LDAP message.</exception>
    public static int HeaderLength(ReadOnlySpan<byte> start) => start switch
    {
        // Only the definite form of length is allowed (RFC 4511 §5.1).
        [0x30, < 0x80, ..] => 2,
        [0x30, > 0x80 and <= 0x84, ..] => 2 + (start[1] & 0x7F),
        _ => throw new LdapException("The reply is not LDAP. Check the port, and whether it needs ldaps://."),
    };

    public static long ContentLength(ReadOnlySpan<byte> header)
    {
        long length = header.Length == 2 ? header[1] : 0;
        foreach (var next in header[2..])
        {
            length = (length << 8) | next;
        }

        return length;
    }

    /// <param name="content">The message without its header.</param>
    /// <exception cref="LdapException">The message is malformed.</exception>
    public static LdapResponse Parse(ReadOnlyMemory<byte> content)
    {
        try
        {
            var message = new AsnReader(content, AsnEncodingRules.BER);
            var id = message.TryReadInt32(out var number) ? number : throw new AsnContentException();
            var tag = message.PeekTag();
            var body = tag.TagClass == TagClass.Application
                ? message.ReadSequence(tag) : throw new AsnContentException();
            return (LdapOperation)tag.TagValue switch
            {
                LdapOperation.SearchEntry => ReadEntry(id, body),
                LdapOperation.SearchReference => new LdapReference(id, Text(body)),
                LdapOperation.BindResponse or LdapOperation.SearchDone or LdapOperation.ExtendedResponse =>
                    ReadResult(id, (LdapOperation)tag.TagValue, body, message),
                _ => throw new AsnContentException(),
            };
        }
        catch (AsnContentException)
        {
            throw new LdapException("The server sent a malformed LDAP message.");
        }
    }

    private static LdapEntry ReadEntry(int id, AsnReader body)
    {
        var entry = new LdapEntry(id, Text(body));
        var attributes = body.ReadSequence();
        while (attributes.HasData)
        {
            var attribute = attributes.ReadSequence();
            var name = Text(attribute);
            var set = attribute.ReadSetOf(skipSortOrderValidation: true);
            var values = entry.Attributes[name] = [];
            while (set.HasData)
            {
                values.Add(Bytes(set));
            }
        }

        return entry;
    }

    private static LdapResult ReadResult(int id, LdapOperation operation, AsnReader body, AsnReader message)
    {
        var code = body.ReadEnumeratedValue<LdapCode>();
        _ = Bytes(body);
        var result = new LdapResult(id, operation, code, Text(body))
        {
            Referral = body.HasData && body.PeekTag().HasSameClassAndValue(ReferralTag)
                ? Text(body.ReadSequence(ReferralTag)) : null,
        };
        var controls = message.HasData && message.PeekTag().HasSameClassAndValue(ControlsTag)
            ? message.ReadSequence(ControlsTag) : null;
        while (controls is { HasData: true })
        {
            var control = controls.ReadSequence();
            if (Text(control) == LdapRequests.PagingControl)
            {
                if (control.PeekTag() == Asn1Tag.Boolean)
                {
                    _ = control.ReadBoolean();
                }

                // The value is an estimate of the total and the cookie (RFC 2696 §2).
                var paging = new AsnReader(Bytes(control), AsnEncodingRules.BER).ReadSequence();
                _ = paging.ReadEncodedValue();
                return result with { Cookie = Bytes(paging) };
            }
        }

        return result;
    }

    /// <summary>Only the primitive form is allowed (RFC 4511 §5.1).</summary>
    private static ReadOnlyMemory<byte> Bytes(AsnReader reader) =>
        reader.PeekTag() == Asn1Tag.PrimitiveOctetString && reader.TryReadPrimitiveOctetString(out var bytes)
            ? bytes : throw new AsnContentException();

    private static string Text(AsnReader reader) => Encoding.UTF8.GetString(Bytes(reader).Span);
}

internal sealed record LdapEntry(int Id, string Name) : LdapResponse(Id)
{
    public Dictionary<string, List<ReadOnlyMemory<byte>>> Attributes { get; } = new(StringComparer.OrdinalIgnoreCase);

    public IEnumerable<string> Texts(string attribute) => Attributes.TryGetValue(attribute, out var values)
        ? values.Select(static value => Encoding.UTF8.GetString(value.Span)) : [];

    public string? Text(string attribute) => Texts(attribute).FirstOrDefault();
}

/// <summary>A part of the tree that another server holds (RFC 4511 §4.5.3).</summary>
internal sealed record LdapReference(int Id, string Url) : LdapResponse(Id);

internal sealed record LdapResult(int Id, LdapOperation Operation, LdapCode Code, string Diagnostic) : LdapResponse(Id)
{
    public string? Referral { get; init; }

    /// <summary>Empty after the last page of a search.</summary>
    public ReadOnlyMemory<byte> Cookie { get; init; }

    public string Describe() => $"LDAP result {(int)Code}" + (Enum.IsDefined(Code) ? $", {Code}" : "")
        + (ActiveDirectoryCodes.MeaningOf(Diagnostic) is { } meaning ? $", because {meaning}" : "")
        + (Diagnostic.Length > 0 ? $": {LdapException.Quote(Diagnostic)}" : "");
}

/// <summary>The application tags of RFC 4511 §4.2 to §4.12.</summary>
internal enum LdapOperation
{
    BindRequest = 0,
    BindResponse = 1,
    UnbindRequest = 2,
    SearchRequest = 3,
    SearchEntry = 4,
    SearchDone = 5,
    SearchReference = 19,
    ExtendedRequest = 23,
    ExtendedResponse = 24,
}

/// <summary>The result codes that a reading client meets (RFC 4511 §4.1.9).</summary>
internal enum LdapCode
{
    Success = 0,
    OperationsError = 1,
    ProtocolError = 2,
    TimeLimitExceeded = 3,
    SizeLimitExceeded = 4,
    StrongerAuthRequired = 8,
    Referral = 10,
    AdminLimitExceeded = 11,
    ConstraintViolation = 19,
    NoSuchObject = 32,
    InvalidDnSyntax = 34,
    InappropriateAuthentication = 48,
    InvalidCredentials = 49,
    InsufficientAccessRights = 50,
    Busy = 51,
    Unavailable = 52,
    UnwillingToPerform = 53,
}
