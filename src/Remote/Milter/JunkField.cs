using System.Collections.Immutable;

namespace MailCluster.Remote.Milter;

/// <summary>A header field with which a filter marks a message as junk, such as "X-Spam: Yes".</summary>
/// <param name="Value">The first words of the value; empty matches any value.</param>
internal sealed record JunkField(string Name, string Value)
{
    /// <summary>
    /// rspamd adds X-Spam by default, and Deliver-To or X-Rspamd-Action with its milter_headers module. SpamAssassin
    /// adds X-Spam-Flag and X-Spam-Status. clamav-milter adds X-Virus-Status when it accepts an infected message.
    /// </summary>
    public static readonly ImmutableArray<string> Defaults =
    [
        "X-Spam: Yes", "X-Spam-Flag: Yes", "X-Spam-Status: Yes", "X-Virus-Status: Infected", "Deliver-To: Junk",
        "X-Rspamd-Action: add header", "X-Rspamd-Action: rewrite subject",
    ];

    /// <returns>Null if the text is not "Name: value", "Name:" or "Name".</returns>
    public static JunkField? Parse(string text)
    {
        var parts = text.Split(':', 2, StringSplitOptions.TrimEntries);
        return parts[0].Length == 0 || parts[0].AsSpan().ContainsAnyExceptInRange('!', '~')
            ? null : new(parts[0], parts.ElementAtOrDefault(1) ?? "");
    }

    /// <summary>Only the fields that the filter adds or changes count, never those that the sender wrote.</summary>
    public bool IsSetBy(MilterVerdict.Pass verdict) =>
        verdict.Fields.Any(added => Matches(added.Name, added.Value))
        || verdict.Changes.Any(change => change.Value is { } value && Matches(change.Name, value));

    private bool Matches(string name, string value)
    {
        var text = value.AsSpan().TrimStart();
        return name.Equals(Name, StringComparison.OrdinalIgnoreCase)
            && text.StartsWith(Value, StringComparison.OrdinalIgnoreCase)
            && (Value.Length == 0 || text.Length == Value.Length || !char.IsLetterOrDigit(text[Value.Length]));
    }
}
