using MailCluster.Dav.Http;
using MailCluster.Dav.Properties;
using MailCluster.Dav.Xml;

namespace MailCluster.Dav.Reports;

/// <summary>The reports of RFC 3744 §9. They see only the visible users of the caller's tenant.</summary>
internal static class PrincipalReports
{
    /// <summary>Clients search while a person types an attendee's name, and show the first few matches.</summary>
    private const int MatchesMax = 200;

    private const int TermsMax = 16;

    /// <summary>A search in any of these matches both the address and the full name.</summary>
    private static readonly (Name Name, string Description)[] Searchable =
    [
        (LiveProperties.DisplayName, "Name"), (LiveProperties.Addresses, "Calendar addresses"),
        (Name.Server("email-address-set"), "Mail address"),
    ];

    private static readonly DavError NeedsDepthZero = DavError.BadRequest("This report needs the header Depth: 0.");

    /// <summary>DAV:acl-principal-prop-set.</summary>
    public static async ValueTask<DavError?> ListOwnerAsync(DavRequest request, Resource target, Element body) =>
        await ListAsync(request, body, target.Is(ResourceKinds.Owned) ? await OwnPrincipalAsync(request) : []);

    /// <summary>DAV:principal-match.</summary>
    public static async ValueTask<DavError?> MatchAsync(DavRequest request, Resource target, Element body)
    {
        var property = body.Child(Name.Dav("principal-property"))?.Children.FirstOrDefault()?.Name;
        if (property is null && body.Child(Name.Dav("self")) is null)
        {
            return DavError.BadRequest("The report needs self or principal-property.");
        }

        var isAbovePrincipal = target.Path.Place is PathKind.Root or PathKind.Principals;
        var findsPrincipal = property is null || property == Name.Dav("principal-URL") || property == Name.Dav("owner");
        return await ListAsync(
            request, body,
            isAbovePrincipal && findsPrincipal ? await OwnPrincipalAsync(request)
            : property == Name.Dav("owner") && target.Source is null
                ? (await request.ListAsync(target)).Where(static member => member.Source is null)
            : []);
    }

    /// <summary>DAV:principal-property-search.</summary>
    public static async ValueTask<DavError?> SearchAsync(DavRequest request, Resource target, Element body)
    {
        var terms = body.All(Name.Dav("property-search")).Take(TermsMax + 1).Select(static search => (
            IsSearchable: search.Child(Name.Dav("prop"))?.Children
                .Any(static property => Searchable.Any(known => known.Name == property.Name)) == true,
            Text: search.Child(Name.Dav("match"))?.Text.Trim()
                .Replace("mailto:", "", StringComparison.OrdinalIgnoreCase))).ToList();
        if (terms.Count is 0 or > TermsMax || terms.Exists(static term => term.Text is not { Length: < 1000 }))
        {
            return DavError.BadRequest($"The report needs 1 to {TermsMax} searches, each with a match.");
        }

        var isAnyOf = body.Attribute("test") == "anyof";
        var isInScope = target.Path.Place is PathKind.Host or PathKind.Root or PathKind.Principals
            || body.Child(Name.Dav("apply-to-principal-collection-set")) is not null;
        var (names, isTruncated) = (new SortedDictionary<string, string?>(StringComparer.Ordinal), false);
        foreach (var (_, text) in terms.Where(term => isInScope && term.IsSearchable).Distinct())
        {
            var users = await request.Services.Search.FindUsersAsync(
                new(text, request.User.Tenant, null, null, MatchesMax + 1) { OnlyVisible = true }, request.Aborted);
            isTruncated |= users.Length > MatchesMax;
            foreach (var user in users.Take(MatchesMax).Where(static user => !user.IsSuspended))
            {
                if (isAnyOf || terms.TrueForAll(term => term.IsSearchable
                    && $"{user.Address}\n{user.Name}".Contains(term.Text!, StringComparison.OrdinalIgnoreCase)))
                {
                    names[user.Address] = user.Name;
                }
            }
        }

        return await ListAsync(request, body, names.Select(static one => PrincipalOf(one.Key, one.Value)), isTruncated);
    }

    /// <summary>DAV:principal-search-property-set.</summary>
    public static async ValueTask<DavError?> ListSearchableAsync(DavRequest request, Resource target, Element body)
    {
        if (request.Depth > 0)
        {
            return NeedsDepthZero;
        }

        await XmlResponse.SendAsync(
            request.Response, StatusCodes.Status200OK, body.Name,
            Searchable.Select(static property => new Element(
                Name.Dav("principal-search-property"), new Element(Name.Dav("prop"), new Element(property.Name)),
                new Element(Name.Dav("description"), property.Description).With(Element.Language, "en"))));
        return null;
    }

    private static async ValueTask<IEnumerable<Resource>> OwnPrincipalAsync(DavRequest request) =>
        await request.FindAsync(DavPath.PrincipalOf(request.User.Address)) is { } own ? [own] : [];

    private static Resource PrincipalOf(string address, string? name) =>
        new(DavPath.PrincipalOf(address), ResourceKinds.Principal) { Address = address, FullName = name };

    private static async ValueTask<DavError?> ListAsync(
        DavRequest request, Element body, IEnumerable<Resource> resources, bool isTruncated = false)
    {
        var properties = new PropertyRequest(request, body);
        if (properties.Error is not null || request.Depth > 0)
        {
            return properties.Error ?? NeedsDepthZero;
        }

        using var listing = new Listing(properties) { IsTruncated = isTruncated };
        foreach (var resource in resources)
        {
            await listing.AddAsync(resource);
        }

        return await listing.CompleteAsync();
    }
}
