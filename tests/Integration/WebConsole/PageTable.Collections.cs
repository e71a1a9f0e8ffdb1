namespace MailCluster.Integration.WebConsole;

internal static partial class PageTable
{
    private static PageRow[] CollectionPages =>
    [
        new("/user/calendars?address={user}", Who.LoggedIn,
            new FormRow("add", Who.Owners, "kind=contacts&name=Family"),
            new FormRow("remove", Who.Owners, "kind=calendars&name=work"),
            new FormRow("invitations", Who.Owners, "calendar=default"),
            new FormRow("publish", Who.Owners, "name=default&view=full"),
            new FormRow("unpublish", Who.LoggedIn, "name=default&view=busy"),
            new FormRow("export", Who.Owners, "kind=calendars&name=default"),
            new FormRow("import", Who.Owners, "target=contacts/default") { File = "BEGIN:VCARD\nFN:Eva\nEND:VCARD\n" })
        {
            Prepare = async tenant =>
            {
                string path = $"users/{tenant.User}/collections/calendars";
                await tenant.Site.ApiAsync(HttpMethod.Post, path, new { displayName = "Work" });
                await tenant.Site.ApiAsync(HttpMethod.Put, $"{path}/default/published/busy");
            },
        },
    ];
}
