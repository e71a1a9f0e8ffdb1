using System.Collections.Immutable;
using MailCluster.Remote.Origin;

namespace MailCluster.Remote.SenderChecks;

internal enum PublicSuffix
{
    Unsaid,
    No,
    Yes,
}

/// <param name="Policy">The p= tag. Nothing if the tag is absent (RFC 9989 §4.7).</param>
/// <param name="Existing">The sp= tag, for existing subdomains. If null, p= applies.</param>
/// <param name="Missing">The np= tag, for non-existent subdomains. If null, sp= or p= applies.</param>
/// <param name="IsVoid">
/// p=, sp= or np= is malformed and there is no valid rua=, so DMARC does not apply (§4.10.1).
/// </param>
internal sealed record DmarcRecord(
    DmarcRequest Policy, DmarcRequest? Existing, DmarcRequest? Missing, bool IsDkimStrict, bool IsSpfStrict,
    bool IsTest, PublicSuffix Suffix, bool IsVoid)
{
    private const string Version = "DMARC1";

    /// <summary>The value of rua=, in lower case. It is empty if the domain asks for no aggregate reports.</summary>
    public string Addresses { get; init; } = "";

    /// <returns>Null unless the text starts with v=DMARC1. The version is case-sensitive.</returns>
    public static DmarcRecord? Parse(string text)
    {
        var tags = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        foreach (var part in text.Split(';'))
        {
            var equals = part.IndexOf('=');
            var name = equals < 0 ? "" : part[..equals].Trim();
            if (tags.Count == 0 && (name is not ("v" or "V") || part[(equals + 1)..].Trim() != Version))
            {
                return null;
            }

            if (name.Length > 0)
            {
                tags.TryAdd(name, part[(equals + 1)..].Trim().ToLowerInvariant());
            }
        }

        var isMalformed = !Read(tags, "p", out var policy) | !Read(tags, "sp", out var existing)
            | !Read(tags, "np", out var missing);
        var isNone = isMalformed || policy is null;
        var isReported = tags.GetValueOrDefault("rua", "").Split(',').Any(IsReportingUri);
        var suffix = tags.GetValueOrDefault("psd") switch
        {
            "y" => PublicSuffix.Yes,
            "n" => PublicSuffix.No,
            _ => PublicSuffix.Unsaid,
        };
        return new(
            isNone ? DmarcRequest.Nothing : policy!.Value, isNone ? null : existing, isNone ? null : missing,
            tags.GetValueOrDefault("adkim") == "s", tags.GetValueOrDefault("aspf") == "s",
            tags.GetValueOrDefault("t") == "y", suffix, isMalformed && !isReported)
        {
            Addresses = isReported ? tags["rua"] : "",
        };
    }

    /// <summary>Returns the only DMARC record of a name. If there are several, all are ignored (§4.10).</summary>
    public static DmarcRecord? Single(ImmutableArray<string> texts)
    {
        DmarcRecord[] records = [.. texts.Select(Parse).OfType<DmarcRecord>()];
        return records.Length == 1 ? records[0] : null;
    }

    /// <param name="isOwn">The record was found at the From domain itself and not at a parent.</param>
    public DmarcRequest For(bool isOwn, bool exists)
    {
        var request = isOwn ? Policy : (exists ? Existing : Missing ?? Existing) ?? Policy;
        return IsTest && request > DmarcRequest.Nothing ? request - 1 : request;
    }

    /// <summary>Accepts a URI, optionally followed by "!" and a size limit as in older records (§4.8).</summary>
    private static bool IsReportingUri(string text)
    {
        var uri = text.Split('!')[0].Trim();
        return Uri.CheckSchemeName(uri.Split(':')[0]) && Uri.TryCreate(uri, UriKind.Absolute, out _);
    }

    private static bool Read(Dictionary<string, string> tags, string name, out DmarcRequest? request)
    {
        var text = tags.GetValueOrDefault(name);
        request = text switch
        {
            "none" => DmarcRequest.Nothing,
            "quarantine" => DmarcRequest.Quarantine,
            "reject" => DmarcRequest.Reject,
            _ => null,
        };
        return text is null || request is not null;
    }
}
