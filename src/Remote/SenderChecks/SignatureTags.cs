using System.Collections.Immutable;
using System.Globalization;

namespace MailCluster.Remote.SenderChecks;

/// <summary>
/// The tags of a DKIM-Signature (RFC 6376 §3.5) or ARC-Message-Signature (RFC 8617 §4.1.2). The ARC field has no v=,
/// and its i= is a number.
/// </summary>
/// <param name="Algorithm">The a= tag. Only "rsa-sha256" and "ed25519-sha256" can be verified.</param>
/// <param name="Identity">The i= tag, whose domain is d= or a subdomain of it. Empty if the tag is absent.</param>
/// <param name="SignedFields">The field names in h=, in lower case.</param>
/// <param name="BodyOctets">The l= tag, or null for the whole body.</param>
internal sealed record SignatureTags(
    string Algorithm, string Domain, string Selector, string Identity, bool IsHeaderRelaxed, bool IsBodyRelaxed,
    ImmutableArray<string> SignedFields, byte[] BodyHash, byte[] Signature, long? BodyOctets, long? ExpiresAt)
{
    /// <param name="problem">A human-readable reason if parsing fails.</param>
    public static SignatureTags? Parse(HeaderField field, bool isArc, out string problem)
    {
        var tags = TagList.Parse(isArc ? ArcCheck.WithPlainInstance(field.Text) : field.Text);
        problem = tags is null ? "malformed tag list" : "";
        if (tags is null)
        {
            return null;
        }

        var methods = TagList.WithoutWhite(tags.GetValueOrDefault("c", "simple")).ToLowerInvariant().Split('/');
        var signature = TagList.Base64(tags.GetValueOrDefault("b"));
        var bodyHash = TagList.Base64(tags.GetValueOrDefault("bh"));
        var domain = QueryName.From(tags.GetValueOrDefault("d", ""));
        var selector = QueryName.From(tags.GetValueOrDefault("s", ""));
        var signed = TagList.Keywords(tags.GetValueOrDefault("h", ""));
        var identity = isArc ? "" : TagList.Unquoted(tags.GetValueOrDefault("i", ""));
        var isNumbered = Number(tags, "l", out var length) & Number(tags, "x", out var expires)
            & Number(tags, "t", out var made);
        problem = !isArc && tags.GetValueOrDefault("v") != "1" ? "no v=1"
            : signature is null || bodyHash is null || domain is null || selector is null || !tags.ContainsKey("a")
                ? "a tag is missing or malformed"
            : methods.Length > 2 || methods.Any(x => x is not ("simple" or "relaxed")) ? "unknown canonicalization"
            : !signed.Contains("from") ? "From is not signed"
            : isArc && signed.Contains("arc-seal") ? "ARC-Seal is signed"
            : !isNumbered || expires < made ? "a number is malformed"
            : identity.Length > 0 && !IsWithin(identity, domain) ? "i= is not within d="
            : tags.TryGetValue("q", out var query) && !TagList.Keywords(query).Contains("dns/txt")
                ? "unknown query method"
            : "";
        return problem.Length > 0 ? null : new(
            TagList.WithoutWhite(tags["a"]).ToLowerInvariant(), domain!, selector!, identity, methods[0] == "relaxed",
            methods.Length == 2 && methods[1] == "relaxed", [.. signed], bodyHash!, signature!, length, expires);
    }

    private static bool IsWithin(string identity, string domain) =>
        identity.LastIndexOf('@') is >= 0 and var at && QueryName.From(identity[(at + 1)..]) is { } name
        && QueryName.IsAtOrBelow(name, domain);

    /// <summary>A number can have 76 digits (RFC 6376 §3.5). One that exceeds 63 bits counts as infinite.</summary>
    public static bool Number(Dictionary<string, string> tags, string name, out long? number)
    {
        number = null;
        if (!tags.TryGetValue(name, out var text))
        {
            return true;
        }

        number = long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var value)
            ? value : long.MaxValue;
        return text.Length is > 0 and <= 76 && text.All(char.IsAsciiDigit);
    }
}
