using MailCluster.Frontend.Tests.Admin;

namespace MailCluster.Frontend.Tests.Sharing;

/// <summary>The rows of <see cref="RoleTable"/> for shares and shared mailboxes.</summary>
internal static class ShareRoles
{
    private const string Share = """{"kind":"folder","name":"INBOX","grantee":"anyone"}""";
    private const string Convert = "POST shared-mailboxes/{address}/convert";
    private const string Member = "shared-mailboxes/{address}/members/postmaster@{domain}";

    public static RoleRow[] Rows { get; } =
    [
        new("GET users/{address}/shares", Who.ReadMailbox),
        new("GET users/{address}/received-shares", Who.ReadMailbox),
        new("POST users/{address}/shares", Who.ChangeMailbox, "share.add", Share),
        new("DELETE users/{address}/shares", Who.ChangeMailbox, "share.remove")
        {
            Path = "users/{address}/shares?kind=folder&name=INBOX&grantee=anyone",
            Before = ["POST users/{address}/shares " + Share],
        },
        new("POST shared-mailboxes", Who.ChangeTenant, "shared-mailbox.add", """{"address":"info@{domain}"}"""),
        new("GET shared-mailboxes/{address}", Who.ReadTenant) { Before = [Convert] },
        new("PATCH shared-mailboxes/{address}", Who.ChangeTenant, "shared-mailbox.change", """{"copySent":true}""")
        {
            Before = [Convert],
        },
        new("GET shared-mailboxes/{address}/convert/preview", Who.ReadAccess),
        new("GET shared-mailboxes/{address}/revert/preview", Who.ReadAccess) { Before = [Convert] },
        new(Convert, Who.ChangeTenant, "shared-mailbox.convert"),
        new("POST shared-mailboxes/{address}/revert", Who.ChangeTenant, "shared-mailbox.revert") { Before = [Convert] },
        new("PUT shared-mailboxes/{address}/members/{member}", Who.ChangeTenant, "shared-mailbox.add-member",
            """{"read":true}""") { Path = Member, Before = [Convert] },
        new("DELETE shared-mailboxes/{address}/members/{member}", Who.ChangeTenant, "shared-mailbox.remove-member")
        {
            Path = Member, Before = [Convert, "PUT " + Member + """ {"read":true}"""],
        },
    ];
}
