using System.Collections.Frozen;

namespace MailCluster.Jmap.Emails;

/// <summary>The forms of RFC 8621 §4.1.2.</summary>
internal enum HeaderForm
{
    Raw,
    Text,
    Addresses,
    GroupedAddresses,
    MessageIds,
    Date,
    URLs,
}

/// <summary>A property that stands for a header field (RFC 8621 §4.1.3).</summary>
internal sealed record HeaderProperty(string Field, HeaderForm Form, bool IsAll = false)
{
    /// <summary>The convenience properties of an Email.</summary>
    public static readonly OrderedDictionary<string, HeaderProperty> Named = new()
    {
        ["messageId"] = new("Message-ID", HeaderForm.MessageIds),
        ["inReplyTo"] = new("In-Reply-To", HeaderForm.MessageIds),
        ["references"] = new("References", HeaderForm.MessageIds),
        ["sender"] = new("Sender", HeaderForm.Addresses),
        ["from"] = new("From", HeaderForm.Addresses),
        ["to"] = new("To", HeaderForm.Addresses),
        ["cc"] = new("Cc", HeaderForm.Addresses),
        ["bcc"] = new("Bcc", HeaderForm.Addresses),
        ["replyTo"] = new("Reply-To", HeaderForm.Addresses),
        ["subject"] = new("Subject", HeaderForm.Text),
        ["sentAt"] = new("Date", HeaderForm.Date),
    };

    /// <summary>The fields of RFC 5322 and RFC 2369. All others may have any form.</summary>
    private static readonly FrozenDictionary<string, HeaderForm> Defined = new (HeaderForm Form, string Fields)[]
    {
        (HeaderForm.Raw, "Return-Path Received"),
        (HeaderForm.Text, "Subject Comments Keywords"),
        (HeaderForm.Addresses, "From Sender Reply-To To Cc Bcc"),
        (HeaderForm.Addresses, "Resent-From Resent-Sender Resent-Reply-To Resent-To Resent-Cc Resent-Bcc"),
        (HeaderForm.MessageIds, "Message-ID In-Reply-To References Resent-Message-ID"),
        (HeaderForm.Date, "Date Resent-Date"),
        (HeaderForm.URLs, "List-Help List-Unsubscribe List-Subscribe List-Post List-Owner List-Archive"),
    }.SelectMany(static row => row.Fields.Split(' ').Select(name => KeyValuePair.Create(name, row.Form)))
        .ToFrozenDictionary(StringComparer.OrdinalIgnoreCase);

    private static readonly FrozenDictionary<string, HeaderForm> Suffixes =
        Enum.GetValues<HeaderForm>().ToFrozenDictionary(static form => $"as{form}");

    /// <summary>Like <see cref="Parse"/>, but also accepts the convenience properties.</summary>
    public static HeaderProperty? OfEmail(string property) =>
        Named.TryGetValue(property, out var named) ? named : Parse(property);

    /// <summary>Accepts the text form of any field. It is only for reading, as encoding breaks a syntax.</summary>
    public static HeaderProperty? ParseAsText(string property) =>
        property.Split(':', 5) is ["header", var name, "asText", .. ([] or ["all"]) and var rest]
        && Parse($"header:{name}") is not null ? new(name, HeaderForm.Text, IsAll: rest.Length > 0) : null;

    /// <summary>Returns null for any other property, and for a form that the field must not have.</summary>
    public static HeaderProperty? Parse(string property)
    {
        if (property.Split(':', 5) is not ["header", [_, ..] name, .. var suffixes]
            || name.AsSpan().ContainsAnyExceptInRange('!', '~'))
        {
            return null;
        }

        var isAll = suffixes is [.., "all"];
        return suffixes[..^(isAll ? 1 : 0)] switch
        {
            [] or ["asRaw"] => new(name, HeaderForm.Raw, isAll),
            [var suffix] when Suffixes.TryGetValue(suffix, out var form) && (!Defined.TryGetValue(name, out var own)
                || own == (form == HeaderForm.GroupedAddresses ? HeaderForm.Addresses : form)) =>
                    new(name, form, isAll),
            _ => null,
        };
    }
}
