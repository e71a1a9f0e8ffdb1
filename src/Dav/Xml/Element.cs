using System.Text;
using System.Xml;

namespace MailCluster.Dav.Xml;

/// <summary>An XML element. It keeps what RFC 4918 §4.3 requires of a dead property: mixed content included.</summary>
internal sealed class Element(Name name)
{
    public static readonly Name Language = new("http://www.w3.org/XML/1998/namespace", "lang");

    /// <summary>Each entry is an element or a string.</summary>
    private readonly List<object> _content = [];
    private List<(Name Name, string Value)>? _attributes;

    public Element(Name name, string text)
        : this(name) => _content.Add(text);

    public Element(Name name, params IEnumerable<Element> children)
        : this(name) => _content.AddRange(children);

    public Name Name => name;

    public IEnumerable<Element> Children => _content.OfType<Element>();

    /// <summary>The text of this element and its descendants.</summary>
    public string Text => _content is [string only] ? only
        : string.Concat(_content.Select(static part => part as string ?? ((Element)part).Text));

    public static Element Href(string href) => new(Name.Dav("href"), href);

    public Element? Child(Name wanted) => All(wanted).FirstOrDefault();

    public IEnumerable<Element> All(Name wanted) => Children.Where(child => child.Name == wanted);

    public string? Attribute(string local) => Attribute(new Name("", local));

    public string? Attribute(Name wanted) => _attributes?.Find(entry => entry.Name == wanted).Value;

    public Element With(string attribute, string value) => With(new Name("", attribute), value);

    public Element With(Name attribute, string value)
    {
        (_attributes ??= []).Add((attribute, value));
        return this;
    }

    public void Add(Element child) => _content.Add(child);

    public void Add(string text) => _content.Add(text);

    public void WriteTo(XmlWriter writer)
    {
        writer.WriteStartElement(name.Local, name.Space);
        for (var index = 0; index < _attributes?.Count; index++)
        {
            var (attribute, value) = _attributes[index];
            writer.WriteAttributeString(attribute.Local, attribute.Space, value);
        }

        foreach (var part in _content)
        {
            if (part is Element child)
            {
                child.WriteTo(writer);
            }
            else
            {
                writer.WriteString(Writable((string)part));
            }
        }

        writer.WriteEndElement();
    }

    public override string ToString()
    {
        var text = new StringBuilder();
        var settings = new XmlWriterSettings { OmitXmlDeclaration = true, NewLineHandling = NewLineHandling.Entitize };
        using (var writer = XmlWriter.Create(text, settings))
        {
            WriteTo(writer);
        }

        return text.ToString();
    }

    /// <summary>Replaces the characters that XML 1.0 §2.2 cannot carry with U+FFFD.</summary>
    public static string Writable(string text)
    {
        if (!text.AsSpan().ContainsAnyInRange('\0', '\b') && !text.AsSpan().ContainsAnyInRange('\x0E', '\x1F')
            && text.AsSpan().IndexOfAny("\v\f\uFFFE\uFFFF") < 0)
        {
            return text;
        }

        return string.Concat(text.Select(static c => XmlConvert.IsXmlChar(c) || char.IsSurrogate(c) ? c : '\uFFFD'));
    }
}
