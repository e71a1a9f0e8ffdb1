using System.Collections.Immutable;

namespace MailCluster.Remote.SenderChecks;

/// <summary>Selects the SPF or Sender ID records among a domain's TXT records.</summary>
internal static class SpfSelection
{
    private const string Version1 = "v=spf1";
    private const string Version2 = "spf2.0";

    /// <returns>The text after the version in each matching record.</returns>
    public static ImmutableArray<string> Of(ImmutableArray<string> texts, SpfScope scope)
    {
        var isVersion2 = scope == SpfScope.ResponsibleAddress
            && texts.Any(x => x.StartsWith(Version2, StringComparison.OrdinalIgnoreCase));
        return [.. texts.Select(x => isVersion2 ? TermsForAddress(x) : Terms(x)).OfType<string>()];
    }

    /// <summary>
    /// The version must be followed by a space or the end, so "v=spf10" does not match (RFC 7208 §4.5).
    /// </summary>
    private static string? Terms(string text) =>
        text.StartsWith(Version1, StringComparison.OrdinalIgnoreCase)
        && (text.Length == Version1.Length || text[Version1.Length] == ' ') ? text[Version1.Length..] : null;

    /// <summary>Matches "spf2.0/" followed by a comma-separated list of scopes with "pra" (RFC 4406 §3.1).</summary>
    private static string? TermsForAddress(string text)
    {
        var end = text.IndexOf(' ');
        end = end < 0 ? text.Length : end;
        return text.StartsWith(Version2 + "/", StringComparison.OrdinalIgnoreCase)
            && text[(Version2.Length + 1)..end].Split(',').Contains("pra", StringComparer.OrdinalIgnoreCase)
            ? text[end..] : null;
    }
}
