using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace MailCluster.Frontend.Tests.Admin.RouteReference;

/// <summary>Turns the plain texts of the OpenAPI document into Markdown.</summary>
internal static partial class MarkdownText
{
    public static string Of(JsonNode? text) =>
        Special().Replace(Spaces().Replace((string?)text ?? "", " "), @"\$0").Trim();

    public static string Sentence(JsonNode? text) => Of(text).TrimEnd('.') + ".";

    /// <summary>Returns the anchor that GitHub and the site give to a heading.</summary>
    public static string Anchor(string heading) =>
        NotInAnchor().Replace(heading.ToLowerInvariant(), "").Replace(' ', '-');

    [GeneratedRegex(@"[\\|*<\[$~]")]
    private static partial Regex Special();

    [GeneratedRegex(@"\s+")]
    private static partial Regex Spaces();

    [GeneratedRegex(@"[^\w\s-]")]
    private static partial Regex NotInAnchor();
}
