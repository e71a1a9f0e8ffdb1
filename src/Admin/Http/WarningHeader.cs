using System.Text.RegularExpressions;

namespace MailCluster.Admin.Http;

/// <summary>Carries an operation's warnings, one per header, because many routes answer without a body.</summary>
internal static partial class WarningHeader
{
    public const string Name = "MailCluster-Warning";

    /// <summary>By default, nginx accepts 4 KiB of response headers from a proxied server.</summary>
    private const int TotalLengthMax = 3000;

    private const string More = "Further warnings were left out.";

    /// <summary>"%" and everything outside printable ASCII is percent-encoded as UTF-8.</summary>
    public static void Add(HttpResponse response, string warning)
    {
        var text = Unsafe().Replace(warning, static match => Uri.EscapeDataString(match.Value));
        var earlier = response.Headers[Name];
        text = earlier.Sum(static one => Name.Length + one!.Length) + text.Length > TotalLengthMax ? More : text;
        if (!response.HasStarted && !earlier.Contains(text))
        {
            response.Headers.Append(Name, text);
        }
    }

    public static IEnumerable<string> Read(HttpResponseMessage response) =>
        response.Headers.TryGetValues(Name, out var values) ? values.Select(Uri.UnescapeDataString) : [];

    [GeneratedRegex("[^ -$&-~]+")]
    private static partial Regex Unsafe();
}
