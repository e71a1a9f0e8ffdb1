using MailCluster.Dav.Http;
using MailCluster.Dav.Properties;
using MailCluster.Dav.Xml;

namespace MailCluster.Dav.Reports;

/// <summary>DAV:expand-property (RFC 3253 §3.8): replaces hrefs with the properties of their resources.</summary>
internal sealed class ExpandReport(PropertyRequest properties)
{
    /// <summary>Properties can refer to each other, so the result could grow exponentially with the nesting.</summary>
    private const int StepsMax = 5000;

    /// <summary>A response is built in memory, and may repeat a large property, so its size counts too.</summary>
    private const int CharactersPerStep = 256;

    private static readonly Name Property = Name.Dav("property");

    private int _steps;

    public static async ValueTask<DavError?> RunAsync(DavRequest request, Resource target, Element body)
    {
        if (!HasValidNames(body))
        {
            return DavError.BadRequest("Each property needs a valid name and namespace.");
        }

        var properties = new PropertyRequest(request, null);
        var report = new ExpandReport(properties);
        using var listing = new Listing(properties);
        foreach (var resource in request.Depth > 0 ? (await request.ListAsync(target)).Prepend(target) : [target])
        {
            var response = await report.ExpandAsync(resource, body);
            if (report._steps > StepsMax)
            {
                return WorkClock.TooMuch with { Text = "The report expands too many properties." };
            }

            await listing.AddAsync(response);
        }

        return await listing.CompleteAsync();
    }

    /// <summary>The names come from attributes, so the parser has not checked them.</summary>
    private static bool HasValidNames(Element parent) => parent.All(Property).All(static property =>
        property.Attribute("name") is { Length: > 0 and < 256 } name && System.Xml.XmlConvert.IsStartNCNameChar(name[0])
        && name.All(System.Xml.XmlConvert.IsNCNameChar)
        && property.Attribute("namespace") is not ({ Length: > 256 } or "http://www.w3.org/2000/xmlns/")
        && HasValidNames(property));

    private async ValueTask<Element> ExpandAsync(Resource resource, Element wanted)
    {
        var (found, missing) = (new List<Element>(), new List<Element>());
        foreach (var property in wanted.All(Property).TakeWhile(_ => ++_steps <= StepsMax))
        {
            var name = new Name(property.Attribute("namespace") ?? Name.DavSpace, property.Attribute("name")!);
            if (await properties.FindAsync(resource, name) is not { } value)
            {
                missing.Add(new(name));
            }
            else
            {
                _steps += value.ToString().Length / CharactersPerStep;
                var expands = property.Child(Property) is not null && value.Child(Name.Dav("href")) is not null;
                found.Add(expands ? await ReplaceHrefsAsync(value, property) : value);
            }
        }

        return PropertyRequest.Response(resource.Path.Href, found, missing);
    }

    private async ValueTask<Element> ReplaceHrefsAsync(Element value, Element wanted)
    {
        var expanded = new Element(value.Name);
        foreach (var child in value.Children.TakeWhile(_ => ++_steps <= StepsMax))
        {
            expanded.Add(child.Name != Name.Dav("href") ? child
                : await properties.Request.FindAsync(DavPath.Parse(child.Text.Trim())) is { } resource
                    ? await ExpandAsync(resource, wanted)
                : XmlResponse.Response(child.Text, StatusCodes.Status404NotFound));
        }

        return expanded;
    }
}
