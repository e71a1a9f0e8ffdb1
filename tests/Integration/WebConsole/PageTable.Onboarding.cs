using System.Security.Cryptography;

namespace MailCluster.Integration.WebConsole;

internal static partial class PageTable
{
    private const string ChosenPassword = "password=words+of+my+own&repeated=words+of+my+own";

    private static PageRow[] OnboardingPages =>
    [
        new("/users/several", Who.Admins, new FormRow("add", Who.Admins, "people=Erin+Fox+erin@{domain}")),
        new("/users/selected", Who.Staff,
            new FormRow("review", Who.Staff, "users={user}&action=invitation"),
            new FormRow("apply", Who.Admins, "users={user}&action=suspend")) { IsShown = false },
        new("/user?address={user}", Who.LoggedIn, new FormRow("name", Who.Admins, "name=Alice")) { IsShown = false },
        new("/user/reply?address={user}", Who.LoggedIn, new FormRow("delete", Who.Owners)) { IsShown = false },
        new("/login/new-password", Who.LoggedIn, new FormRow("change", Who.LoggedIn, ChosenPassword))
        {
            IsShown = false,
        },
        new("/invitation?code=known", Who.Anybody, new FormRow("accept", Who.Anybody, ChosenPassword))
        {
            Prepare = InviteAsync,
        },
    ];

    /// <summary>A link works for anybody, so it belongs to a further tenant and its code is no placeholder.</summary>
    private static async Task InviteAsync(ConsoleTenant tenant)
    {
        ConsoleTenant other = await tenant.Site.AddTenantAsync();
        tenant.Site.Sql("DELETE FROM invitation");
        await tenant.Site.ApiAsync(HttpMethod.Post, "user-access", new { users = new[] { other.User } });
        tenant.Site.Sql($"UPDATE invitation SET hash = x'{Convert.ToHexString(SHA256.HashData("known"u8))}'");
    }
}
