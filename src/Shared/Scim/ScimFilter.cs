using System.Text;
using System.Text.Json;
using MailCluster.Shared.Tokens;

namespace MailCluster.Shared.Scim;

/// <summary>A filter of the form <c>attribute eq "value"</c> (RFC 7644 §3.4.2.2). Providers send no other.</summary>
/// <param name="Attribute">The path in lower case, without its schema.</param>
internal sealed record ScimFilter(string Attribute, string Value)
{
    /// <returns>Null if the filter has another form.</returns>
    public static ScimFilter? Parse(string text)
    {
        // A path such as emails[type eq "work"].value has spaces between its brackets.
        text = text.Trim(' ');
        var end = text.IndexOfAny([' ', '[']);
        end = end >= 0 && text[end] == '[' ? text.IndexOf(']', end) : end;
        end = end < 0 ? end : text.IndexOf(' ', end);
        return end > 0 && text[end..].TrimStart(' ') is var rest
            && rest.StartsWith("eq ", StringComparison.OrdinalIgnoreCase)
            && JsonText.Parse(Encoding.UTF8.GetBytes(rest[3..])) is { ValueKind: JsonValueKind.String } literal
            && literal.GetString() is { } value && !value.Contains('\0')
                ? new(ScimChange.PlainPath(text[..end]), value.Trim()) : null;
    }
}
