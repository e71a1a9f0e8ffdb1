using System.Security.Cryptography;
using System.Text;

namespace MailCluster.Integration.WebConsole;

internal static partial class PageTable
{
    private const string FarAddress = "to={domain}@gone.example";
    private const Who OfTenant = Who.Admin | Who.HelpDesk | Who.User;

    private static PageRow[] RecoveryPages =>
    [
        new("/recovery", Who.Anybody, new FormRow("request", Who.Anybody, "name={user}")),
        new("/recovery/reset?code=reset", Who.Anybody, new FormRow("reset", Who.Anybody, ChosenPassword))
        {
            Prepare = AddLinksAsync,
        },
        new("/recovery/confirm?code={domain}", Who.User, new FormRow("confirm", Who.User))
        {
            Prepare = AddLinksAsync, Viewer = Who.User,
        },
        new("/login/link?code=used", Who.Anybody) { Status = 404, IsShown = false },
        new("/account/recovery", Who.LoggedIn,
            new FormRow("set", OfTenant, "address=own@gone.example&current={password}"),
            new FormRow("remove", Who.LoggedIn, "current={password}")) { Viewer = Who.User },
        new("/user/recovery?address={user}", Who.Staff,
            new FormRow("set", Who.Admins, FarAddress), new FormRow("remove", Who.Staff),
            new FormRow("invite", Who.Staff, FarAddress)),
        new("/administrators/recovery?name=helpdesk@{domain}", Who.Admins,
            new FormRow("set", Who.Admins, FarAddress), new FormRow("remove", Who.Admins),
            new FormRow("invite", Who.Admins, FarAddress + "&keep=on"))
        {
            Prepare = tenant => tenant.LoginOfAsync(Who.HelpDesk),
        },
        new("/tenant/recovery?tenant={tenant}", Who.Staff,
            new FormRow("forbid", Who.Admins), new FormRow("allow", Who.Admins)),
    ];

    /// <inheritdoc cref="InviteAsync"/>
    private static async Task AddLinksAsync(ConsoleTenant tenant)
    {
        ConsoleTenant other = await tenant.Site.AddTenantAsync();
        tenant.Site.Sql($"INSERT INTO recovery_address SELECT id, 'alice@gone.example', 0, 0 {UserOf(other)}"
            + Link("reset"u8, "1", other) + Link(Encoding.UTF8.GetBytes(tenant.Domain), "2", tenant));

        static string UserOf(ConsoleTenant owner) =>
            $"FROM account WHERE folded = 'alice' AND domain = (SELECT id FROM domain WHERE name = '{owner.Domain}');";

        static string Link(ReadOnlySpan<byte> code, string kind, ConsoleTenant owner) =>
            $"REPLACE INTO account_link SELECT x'{Convert.ToHexString(SHA256.HashData(code))}', {kind}, id, tenant, "
            + $"credential_version, 1 << 46, 'alice@gone.example', 0 {UserOf(owner)}";
    }
}
