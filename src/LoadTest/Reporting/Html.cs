using System.Net;

namespace MailCluster.LoadTest.Reporting;

internal static class Html
{
    /// <summary>Escapes text for use in an element or a quoted attribute.</summary>
    public static string Text(string text) => WebUtility.HtmlEncode(text);
}
