namespace MailCluster.Integration.WebConsole;

/// <summary>The pages for the Sieve filters of a user, a tenant and the host.</summary>
internal static partial class PageTable
{
    private const string NewRule = "name=Bills&field0=subject&test0=contains&value0=invoice&then=file&target=Bills";

    private static PageRow[] FilterPages =>
    [
        .. FilterPagesOf(
            "/user/filters", "address={user}", Who.LoggedIn, Who.Owners, tenant => $"users/{tenant.User}/"),
        .. FilterPagesOf(
            "/tenant/filters", "tenant={tenant}", Who.Staff, Who.Admins, tenant => tenant.Fill("tenants/{tenant}/")),
        .. FilterPagesOf("/filters", "", Who.HostStaff, Who.Host, _ => ""),
    ];

    private static PageRow[] FilterPagesOf(
        string path, string owner, Who reads, Who changes, Func<ConsoleTenant, string> route)
    {
        return
        [
            new($"{path}?{owner}", reads,
                new FormRow("raise", changes, "rule=2"), new FormRow("remove-rule", changes, "rule=1"),
                new FormRow("activate", changes, "name=webmail"), new FormRow("deactivate", changes),
                new FormRow("remove", changes, "name=old"))
            {
                Prepare = PrepareAsync,
            },
            new($"{path}/rule?{owner}", changes, new FormRow("save", changes, NewRule)) { Prepare = PrepareAsync },
            new($"{path}/script?name=webmail&{owner}", reads,
                new FormRow("save", changes, "name=old-copy&script=keep%3B"))
            {
                Prepare = PrepareAsync,
            },
        ];

        // All tenants of a test share the host's scripts, so each starts by removing what the others have added.
        async Task PrepareAsync(ConsoleTenant tenant)
        {
            string scripts = $"{route(tenant)}sieve";
            await tenant.Site.ApiAsync(HttpMethod.Post, $"{scripts}/deactivate");
            foreach (string name in (string[])["console", "old-copy", "webmail", "old"])
            {
                await tenant.Site.ApiAsync(HttpMethod.Put, $"{scripts}/{name}", new { content = "# Webmail\nkeep;\n" });
            }

            await tenant.Site.ApiAsync(HttpMethod.Delete, $"{scripts}/console");
            await tenant.Site.ApiAsync(HttpMethod.Delete, $"{scripts}/old-copy");
        }
    }
}
