namespace MailCluster.Dav.Http;

internal enum PathKind
{
    /// <summary>"/", where a client that knows only the host name asks for its principal.</summary>
    Host,
    Root,
    Principals,
    Principal,

    /// <summary>The parent of all calendar homes, or of all address book homes.</summary>
    Homes,
    Home,
    Collection,
    Item,

    /// <summary>A path where nothing can exist.</summary>
    Nowhere,
}

/// <summary>A decoded path below /dav/. A trailing slash makes no difference.</summary>
/// <param name="IsContacts">True below /dav/addressbooks/.</param>
/// <param name="Owner">The user's address, as the client spelled it.</param>
internal sealed record DavPath(
    PathKind Place, bool IsContacts = false, string Owner = "", string Collection = "", string Item = "")
{
    public const string Prefix = "/dav/";

    /// <summary>Clients name an item after its UID, which may contain a slash. A stored name cannot.</summary>
    private const char StoredSlash = '\u2215';

    public static readonly DavPath Root = new(PathKind.Root);
    public static readonly DavPath Principals = new(PathKind.Principals);
    private static readonly DavPath Nowhere = new(PathKind.Nowhere);

    public string Href => Place switch
    {
        PathKind.Host => "/",
        PathKind.Principals => $"{Prefix}principals/",
        PathKind.Principal => $"{Prefix}principals/{Escape(Owner)}/",
        PathKind.Homes => $"{Prefix}{Homes}/",
        PathKind.Home => $"{Prefix}{Homes}/{Escape(Owner)}/",
        PathKind.Collection => $"{Prefix}{Homes}/{Escape(Owner)}/{Escape(Collection)}/",
        PathKind.Item => $"{Prefix}{Homes}/{Escape(Owner)}/{Escape(Collection)}/{Escape(Item)}",
        _ => Prefix,
    };

    private string Homes => IsContacts ? "addressbooks" : "calendars";

    public static DavPath PrincipalOf(string owner) => new(PathKind.Principal, Owner: owner);

    public static DavPath HomeOf(string owner, bool isContacts) => new(PathKind.Home, isContacts, owner);

    /// <summary>
    /// Parses an absolute path or URL. The host is ignored, because a proxy may have changed it.
    /// </summary>
    public static DavPath Parse(string href)
    {
        var path = href.Split('?', '#')[0];
        if (!path.StartsWith('/') && path.IndexOf("://", StringComparison.Ordinal) is > 0 and var scheme)
        {
            path = path.IndexOf('/', scheme + 3) is > 0 and var start ? path[start..] : "/";
        }

        var parts = Array.ConvertAll(
            path.Split('/', StringSplitOptions.RemoveEmptyEntries),
            static part => Uri.UnescapeDataString(part).Replace('/', StoredSlash));
        if (parts is not [var first, .. var rest] || !first.Equals("dav", StringComparison.OrdinalIgnoreCase)
            || Array.Exists(rest, static part => part is "." or ".." || part.Any(char.IsControl)))
        {
            return parts is [] ? new(PathKind.Host) : Nowhere;
        }

        // An address may contain a slash, and is not a stored name.
        if (rest.Length > 1)
        {
            rest[1] = rest[1].Replace(StoredSlash, '/');
        }

        var isContacts = rest is ["addressbooks", ..];
        return rest switch
        {
            [] => Root,
            ["principals"] => Principals,
            ["principals", var owner] => PrincipalOf(owner),
            [not ("calendars" or "addressbooks"), ..] => Nowhere,
            [_] => new(PathKind.Homes, isContacts),
            [_, var owner] => HomeOf(owner, isContacts),
            [_, var owner, var collection] => new(PathKind.Collection, isContacts, owner, collection),
            [_, var owner, var collection, var item] => new(PathKind.Item, isContacts, owner, collection, item),
            _ => Nowhere,
        };
    }

    /// <summary>Parses an href in a request to this path, which may be relative (RFC 4918 §8.3).</summary>
    public DavPath Resolve(string href) => Parse(
        href.StartsWith('/') || href.Contains("://", StringComparison.Ordinal) ? href
        : Href[..(Href.LastIndexOf('/') + 1)] + href);

    public DavPath Parent => Place == PathKind.Item ? ToCollection(Collection) : HomeOf(Owner, IsContacts);

    public DavPath ToCollection(string name) => new(PathKind.Collection, IsContacts, Owner, name);

    public DavPath ToItem(string name) => new(PathKind.Item, IsContacts, Owner, Collection, name);

    /// <summary>"@" stays as it is, because clients compare hrefs with the URLs that they built themselves.</summary>
    private static string Escape(string name) =>
        Uri.EscapeDataString(name.Replace(StoredSlash, '/')).Replace("%40", "@", StringComparison.Ordinal);
}
