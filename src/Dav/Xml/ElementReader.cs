using System.Xml;

namespace MailCluster.Dav.Xml;

/// <summary>Parses XML within fixed bounds. A document type declaration is refused (RFC 4918 §20.6).</summary>
internal static class ElementReader
{
    /// <summary>The deepest request of the RFCs, a filter on an alarm's parameter, has 8 levels.</summary>
    private const int DepthMax = 32;

    /// <summary>Allows a multiget of 100,000 items, with two tags for each.</summary>
    private const int TagsMax = 210_000;

    private const int AttributesMax = 110_000;

    /// <summary>A namespace is declared once, but is repeated in stored properties and in responses.</summary>
    private const int NameLengthMax = 256;

    private const string Declarations = "http://www.w3.org/2000/xmlns/";

    private static readonly XmlReaderSettings Settings = new()
    {
        DtdProcessing = DtdProcessing.Prohibit, IgnoreComments = true, IgnoreProcessingInstructions = true,
    };

    /// <param name="problem">A sentence for the client if the result is null.</param>
    public static Element? Read(ArraySegment<byte> document, out string problem)
    {
        // XmlReader holds all attributes of an element before it returns, so they are counted first.
        if (document.AsSpan().Count((byte)'<') > TagsMax || document.AsSpan().Count((byte)'=') > AttributesMax)
        {
            problem = "The XML has too many elements or attributes.";
            return null;
        }

        try
        {
            using var stream = new MemoryStream(document.Array!, document.Offset, document.Count);
            using var reader = XmlReader.Create(stream, Settings);
            problem = "The XML is nested too deeply, or has an overlong or reserved name.";
            return Read(reader);
        }
        catch (XmlException e)
        {
            problem = e.LineNumber > 0 ? $"The XML is not well-formed: {e.Message}"
                : "The body is not an XML document, or it has a DOCTYPE, which is not allowed.";
            return null;
        }
    }

    /// <summary>Parses what <see cref="Element.ToString"/> wrote.</summary>
    public static Element ReadStored(string document)
    {
        using var reader = XmlReader.Create(new StringReader(document), Settings);
        return Read(reader)!;
    }

    private static bool IsOverlong(XmlReader reader) =>
        reader.NamespaceURI.Length + reader.LocalName.Length > NameLengthMax;

    private static Element? Read(XmlReader reader)
    {
        var open = new Stack<Element>();
        Element? root = null;
        while (reader.Read())
        {
            switch (reader.NodeType)
            {
                case XmlNodeType.Element when open.Count == DepthMax || IsOverlong(reader)
                    || reader.NamespaceURI == Declarations:
                    return null;
                case XmlNodeType.Element:
                    var element = new Element(new Name(reader.NamespaceURI, reader.LocalName));
                    root ??= element;
                    if (open.TryPeek(out var parent))
                    {
                        parent.Add(element);
                    }

                    if (!reader.IsEmptyElement)
                    {
                        open.Push(element);
                    }

                    while (reader.MoveToNextAttribute())
                    {
                        if (IsOverlong(reader))
                        {
                            return null;
                        }

                        if (reader.NamespaceURI != Declarations)
                        {
                            _ = element.With(new Name(reader.NamespaceURI, reader.LocalName), reader.Value);
                        }
                    }

                    break;
                case XmlNodeType.EndElement:
                    _ = open.Pop();
                    break;
                case XmlNodeType.Text or XmlNodeType.CDATA or XmlNodeType.Whitespace
                    or XmlNodeType.SignificantWhitespace when open.Count > 0:
                    open.Peek().Add(reader.Value);
                    break;
            }
        }

        return root;
    }
}
