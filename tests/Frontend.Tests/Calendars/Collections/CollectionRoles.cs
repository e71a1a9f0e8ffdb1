using MailCluster.Frontend.Tests.Admin;

namespace MailCluster.Frontend.Tests.Calendars.Collections;

/// <summary>The rows of <see cref="RoleTable"/> for calendars and contacts.</summary>
internal static class CollectionRoles
{
    private const string Root = "users/{address}/collections";
    private const string Work = """{"displayName":"Work"}""";
    private const string Published = Root + "/calendars/default/published/busy";

    public static readonly RoleRow[] Rows =
    [
        new($"GET {Root}", Who.ReadMailbox),
        new($"POST {Root}/{{kind}}", Who.ChangeMailbox, "calendar.add", Work) { Path = $"{Root}/calendars" },
        new($"DELETE {Root}/{{kind}}/{{name}}", Who.ChangeMailbox, "contacts.remove")
        {
            Path = $"{Root}/contacts/work", Before = [$"POST {Root}/contacts {Work}"],
        },
        new($"PUT {Root}/calendars/{{name}}/invitations", Who.ChangeMailbox, "calendar.invitations")
        {
            Path = $"{Root}/calendars/default/invitations",
        },
        new($"PUT {Root}/calendars/{{name}}/published/{{view}}", Who.ChangeMailbox, "calendar.publish")
        {
            Path = Published,
        },
        new($"DELETE {Root}/calendars/{{name}}/published/{{view}}", Who.ResetPassword, "calendar.unpublish")
        {
            Path = Published, Before = [$"PUT {Published}"],
        },
        new($"POST {Root}/{{kind}}/import", Who.ChangeMailbox, "contacts.import", "BEGIN:VCARD\nFN:Eva\nEND:VCARD")
        {
            Path = $"{Root}/contacts/import", ContentType = "text/vcard",
        },
        new($"GET {Root}/{{kind}}/{{name}}/export", Who.ChangeMailbox, "calendar.export")
        {
            Path = $"{Root}/calendars/default/export",
        },
    ];
}
