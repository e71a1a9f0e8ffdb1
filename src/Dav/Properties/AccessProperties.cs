using MailCluster.Dav.Xml;

namespace MailCluster.Dav.Properties;

/// <summary>
/// The values of the access control properties (RFC 3744 §5). Users have all rights on their own
/// collections, and can read the principals of their tenant. A share shows only the rights of the user who asks.
/// </summary>
internal static class AccessProperties
{
    private static readonly Privilege Read = new(
        Name.Dav("read"), "Read", new Privilege(Name.CalDav("read-free-busy"), "Read busy times"));

    private static readonly Privilege[] Reading =
    [
        Read, new(Name.Dav("read-acl"), "Read the access rules"),
        new(Name.Dav("read-current-user-privilege-set"), "Read your own privileges"),
    ];

    private static readonly Privilege WriteContent = new(Name.Dav("write-content"), "Change items");

    private static readonly Privilege Write = new(
        Name.Dav("write"), "Write", new(Name.Dav("write-properties"), "Change properties"), WriteContent,
        new(Name.Dav("bind"), "Add members"), new(Name.Dav("unbind"), "Remove members"));

    /// <summary>RFC 6638 §6.3.</summary>
    private static readonly Privilege Deliver = new(
        Name.CalDav("schedule-deliver"), "Deliver scheduling messages",
        new(Name.CalDav("schedule-deliver-invite"), "Deliver invitations"),
        new(Name.CalDav("schedule-deliver-reply"), "Deliver replies"),
        new(Name.CalDav("schedule-query-freebusy"), "Ask for this user's busy times"));

    private static readonly Privilege Send = new(
        Name.CalDav("schedule-send"), "Send scheduling messages",
        new(Name.CalDav("schedule-send-invite"), "Send invitations"),
        new(Name.CalDav("schedule-send-reply"), "Send replies"),
        new(Name.CalDav("schedule-send-freebusy"), "Ask for other users' busy times"));

    public static Element Supported(Resource resource) => AllOf(resource).Describe();

    public static IEnumerable<Element> Current(Resource resource) =>
        Granted(resource).SelectMany(static one => one.Flatten());

    public static Element Acl(DavRequest request, Resource resource) => new(
        Name.Dav("ace"),
        new Element(
            Name.Dav("principal"),
            resource.Is(ResourceKinds.Owned) ? Element.Href(request.PrincipalHref) : new(Name.Dav("authenticated"))),
        new Element(Name.Dav("grant"), Granted(resource).Select(static one => one.Element)),
        new Element(Name.Dav("protected")));

    /// <summary>
    /// A reader may set the own color of a share, but write-properties would make Thunderbird offer to edit its items.
    /// </summary>
    private static Privilege[] Granted(Resource resource) => resource.IsOwn ? [AllOf(resource)]
        : !resource.IsWritable ? Reading
        : resource.Item is null ? [.. Reading, Write]
        : [.. Reading, WriteContent];

    private static Privilege AllOf(Resource resource) => new(
        Name.Dav("all"), "Everything",
        [
            .. Reading, Write,
            .. resource.Kind switch
            {
                ResourceKinds.Inbox => [Deliver],
                ResourceKinds.Outbox => [Send],
                _ => Array.Empty<Privilege>(),
            },
        ]);

    private sealed record Privilege(Name Name, string Description, params Privilege[] Parts)
    {
        public Element Element => new(Name.Dav("privilege"), new Element(Name));

        public IEnumerable<Element> Flatten() => Parts.SelectMany(static part => part.Flatten()).Prepend(Element);

        public Element Describe() => new(
            Name.Dav("supported-privilege"),
            [
                Element, new Element(Name.Dav("description"), Description).With(Element.Language, "en"),
                .. Parts.Select(static part => part.Describe()),
            ]);
    }
}
