namespace MailCluster.Dav.Xml;

/// <summary>
/// The name of an XML element or attribute. XName is not used, because it keeps every name that a client has ever sent
/// in a known namespace.
/// </summary>
internal readonly record struct Name(string Space, string Local)
{
    public const string DavSpace = "DAV:";
    public const string CalDavSpace = "urn:ietf:params:xml:ns:caldav";
    public const string CardDavSpace = "urn:ietf:params:xml:ns:carddav";

    /// <summary>The namespace of Apple's extensions, such as getctag.</summary>
    public const string ServerSpace = "http://calendarserver.org/ns/";

    /// <summary>The name as a key of a collection's or an item's properties.</summary>
    public string Key => $"{{{Space}}}{Local}";

    public static Name FromKey(string key) =>
        new(key[1..key.LastIndexOf('}')], key[(key.LastIndexOf('}') + 1)..]);

    public static Name Dav(string local) => new(DavSpace, local);

    public static Name CalDav(string local) => new(CalDavSpace, local);

    public static Name CardDav(string local) => new(CardDavSpace, local);

    public static Name Server(string local) => new(ServerSpace, local);
}
