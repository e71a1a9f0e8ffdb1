using System.Text.Json;
using Xunit;

namespace MailCluster.Integration.WebConsole;

internal static partial class PageTable
{
    /// <summary><see cref="SecondFactorTests"/> sends real codes and passkeys. These logins need none.</summary>
    private static PageRow[] AccessPages =>
    [
        new("/login/second-step", Who.LoggedIn,
            new FormRow("code", Who.LoggedIn, "code=123456"),
            new FormRow("passkey", Who.LoggedIn, "credential=x&state=x")) { IsShown = false },
        new("/account/second-factor", Who.LoggedIn,
            new FormRow("app", Who.LoggedIn, "secret=x&code=123456") { Status = 422 },
            new FormRow("passkey", Who.LoggedIn, "name=Key&credential=x&state=x") { Status = 422 },
            new FormRow("remove", Who.LoggedIn, "id=totp&current={password}"),
            new FormRow("codes", Who.LoggedIn, "current={password}") { Status = 409 }),
        new("/user/second-factor?address={user}", Who.LoggedIn, new FormRow("reset", Who.Staff)),
        new("/tenant/security?tenant={tenant}", Who.Staff,
            new FormRow("require", Who.Admins), new FormRow("lift", Who.Admins)),
        new("/administrators", Who.Admins,
            new FormRow("add", Who.Admins, "name=new%40{domain}&role=help-desk&tenant={tenant}"),
            new FormRow("password", Who.Admins, "name={staff}"),
            new FormRow("reset", Who.Admins, "name={staff}"),
            new FormRow("unlock", Who.Admins, "name={staff}"),
            new FormRow("remove", Who.Admins, "name={staff}")) { Prepare = AddAccessAsync },
        new("/login/provider", Who.Anybody, new FormRow("begin", Who.Anybody, "name=a%40far.test") { Status = 422 }),
        new("/webmail", Who.LoggedIn) { IsShown = false, Status = 404 },
        new("/login/callback", Who.Anybody) { IsShown = false, Status = 403 },
        new("/single-sign-on", Who.Admins) { Viewer = Who.Host },
        new(
            "/single-sign-on?tenant={tenant}",
            Who.Admins,
            ProviderForms) { Prepare = AddProviderAsync,
            IsShown = false },
        new("/tenant/single-sign-on?tenant={tenant}", Who.Admins, ProviderForms) { Prepare = AddProviderAsync },
        new("/password-rule", Who.Host, new FormRow("save", Who.Host, "length=8"), new FormRow("remove", Who.Host)),
        new("/tokens", Who.Admins,
            new FormRow("add", Who.Admins, "name=reports&scope=read&days=30&tenant={tenant}"),
            new FormRow("revoke", Who.Admins, "name=billing&tenant={tenant}")) { Prepare = AddAccessAsync },
        new("/pending-domains", Who.Staff,
            new FormRow("verify", Who.Admins, "domain=new-{domain}&tenant={tenant}"),
            new FormRow("approve", Who.Host, "domain=new-{domain}&tenant={tenant}"),
            new FormRow("reject", Who.Admins, "domain=new-{domain}&tenant={tenant}")) { Prepare = AddAccessAsync },
        new("/domain/setup?domain=new-{domain}&tenant={tenant}", Who.Staff,
            new FormRow("verify", Who.Admins, "tenant={tenant}")) { Prepare = AddAccessAsync, IsShown = false },
        new("/audit", Who.LoggedIn),
        new("/audit?tenant={tenant}", Who.Staff) { Prepare = AddAccessAsync },
    ];

    private static FormRow[] ProviderForms =>
    [
        new("save", Who.Admins, "issuer=https%3A%2F%2Fid.example&client=console&audience=mail"),
        new("test", Who.Admins), new("unlink", Who.Admins, "name={user}"), new("remove", Who.Admins),
    ];

    /// <summary>The test's DNS has no address for the issuer.</summary>
    private static async Task AddProviderAsync(ConsoleTenant tenant) => await tenant.Site.ApiAsync(
        HttpMethod.Patch, $"login-provider?tenant={Uri.EscapeDataString(tenant.Name)}",
        new { issuer = "https://id.example", clientId = "console", audience = "mail", mailClientId = "thunderbird" });

    /// <summary>Adds an administrator, a token, and a pending domain whose record is published.</summary>
    private static async Task AddAccessAsync(ConsoleTenant tenant)
    {
        string name = tenant.Values["staff"] = $"carol@{tenant.Domain}";
        await tenant.Site.ApiAsync(
            HttpMethod.Post, "administrators", new { name, password = ConsoleTenant.Password, tenant = tenant.Name });
        JsonElement token =
            await tenant.Site.ApiAsync(HttpMethod.Post, "tokens", new { name = "billing", tenant = tenant.Name });
        using HttpClient own = new();
        own.DefaultRequestHeaders.Authorization = new("Bearer", token.GetProperty("token").GetString());
        using HttpResponseMessage added = await own.PostAsJsonAsync(
            new Uri(tenant.Site.Node.Http, "admin/v1/domains"), new { name = $"new-{tenant.Domain}" },
            TestContext.Current.CancellationToken);
        JsonElement claim = (await added.Content.ReadFromJsonAsync<JsonElement>(TestContext.Current.CancellationToken))
            .GetProperty("pending");
        tenant.Site.Dns.AddText(
            claim.GetProperty("recordName").GetString()!, claim.GetProperty("recordText").GetString()!);
    }
}
