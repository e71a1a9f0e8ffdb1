using System.Xml;
using System.Xml.Linq;

namespace MailCluster.Objects;

/// <summary>
/// Rewrites a bucket's lifecycle rules into the form that the SDK accepts. It refuses all rules if one filter has
/// several conditions outside an And element, and that would hide every warning.
/// </summary>
internal static class LifecycleXml
{
    /// <summary>Returns the text unchanged if it is not XML. The SDK then reports that.</summary>
    public static string Normalize(string text)
    {
        XElement root;
        try
        {
            using var reader = XmlReader.Create(new StringReader(text));
            root = XElement.Load(reader);
        }
        catch (XmlException)
        {
            return text;
        }

        var filters = root.Descendants().Where(static element => element.Name.LocalName == "Filter");
        foreach (var filter in filters.Where(static filter => filter.Elements().Count() > 1).ToList())
        {
            var conditions = filter.Elements().SelectMany(ConditionsOf).ToList();
            filter.ReplaceNodes(new XElement(filter.Name.Namespace + "And", conditions));
        }

        return root.ToString(SaveOptions.DisableFormatting);
    }

    private static IEnumerable<XElement> ConditionsOf(XElement element) =>
        element.Name.LocalName == "And" ? element.Elements() : [element];
}
