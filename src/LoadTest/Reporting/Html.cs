using System.Globalization;
using System.Net;
using System.Text;

namespace MailCluster.LoadTest.Reporting;

internal static class Html
{
    /// <summary>Escapes text for use in an element or a quoted attribute.</summary>
    public static string Text(string text) => WebUtility.HtmlEncode(text);

    public static void List(StringBuilder page, IEnumerable<string> texts)
    {
        page.Append("<ul>");
        foreach (var text in texts)
        {
            page.Append(CultureInfo.InvariantCulture, $"<li>{Text(text)}</li>");
        }

        page.Append("</ul>");
    }

    public static void Table(StringBuilder page, string id, ResultTable table)
    {
        page.Append(CultureInfo.InvariantCulture, $"<div class=\"wide\"><table id=\"{id}\">");
        Row(page, "th", table.Columns, table.Labels);
        foreach (var row in table.Rows)
        {
            Row(page, "td", row, table.Labels);
        }

        page.Append("</table></div>");
    }

    private static void Row(StringBuilder page, string tag, string[] cells, int labels)
    {
        page.Append("<tr>");
        foreach (var (index, cell) in cells.Index())
        {
            var style = index < labels ? " class=\"label\"" : "";
            page.Append(CultureInfo.InvariantCulture, $"<{tag}{style}>{Text(cell)}</{tag}>");
        }

        page.Append("</tr>");
    }
}
