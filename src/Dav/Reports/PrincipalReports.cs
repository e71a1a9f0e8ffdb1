using MailCluster.Dav.Http;
using MailCluster.Dav.Properties;
using MailCluster.Dav.Xml;

namespace MailCluster.Dav.Reports;

/// <summary>The reports of RFC 3744 §9. They see only the users of the caller's tenant.</summary>
internal static class PrincipalReports
{
    /// <summary>Clients search while a person types an attendee's name, and show the first few matches.</summary>
    private const int MatchesMax = 200;

    private const int TermsMax = 16;

    /// <summary>A user has no name apart from the address, so all of these contain it.</summary>
    private static readonly (Name Name, string Description)[] Searchable =
    [
        (LiveProperties.DisplayName, "Name"), (LiveProperties.Addresses, "Calendar addresses"),
        (Name.Server("email-address-set"), "Mail address"),
    ];

    private static readonly DavError NeedsDepthZero = DavError.BadRequest("This report needs the header Depth: 0.");

    /// <summary>DAV:acl-principal-prop-set.</summary>
    public static async ValueTask<DavError?> ListOwnerAsync(DavRequest request, Resource target, Element body) =>
        await ListAsync(request, body, target.Is(ResourceKinds.Owned) ? [PrincipalOf(request.User.Address)] : []);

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
            isAbovePrincipal && findsPrincipal ? [PrincipalOf(request.User.Address)]
            : property == Name.Dav("owner") ? await request.ListAsync(target)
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
        var (addresses, isTruncated) = (new SortedSet<string>(StringComparer.Ordinal), false);
        foreach (var (_, text) in terms.Where(term => isInScope && term.IsSearchable).Distinct())
        {
            var users = await request.Services.Search.FindUsersAsync(
                new(text, request.User.Tenant, null, null, MatchesMax + 1), request.Aborted);
            isTruncated |= users.Length > MatchesMax;
            addresses.UnionWith(users.Take(MatchesMax).Where(user => !user.IsSuspended && (isAnyOf || terms.TrueForAll(
                term => term.IsSearchable && user.Address.Contains(term.Text!, StringComparison.OrdinalIgnoreCase))))
                .Select(static user => user.Address));
        }

        return await ListAsync(request, body, addresses.Select(PrincipalOf), isTruncated);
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

    private static Resource PrincipalOf(string address) =>
        new(DavPath.PrincipalOf(address), ResourceKinds.Principal) { Address = address };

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
