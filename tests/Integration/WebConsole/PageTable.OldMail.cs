using System.Text.Json;

namespace MailCluster.Integration.WebConsole;

internal static partial class PageTable
{
    /// <summary>
    /// The site's DNS server knows none of the old servers. Only a preview can produce the forms with "content", which
    /// <see cref="ConsoleOldMailTests"/> sends.
    /// </summary>
    private static PageRow[] OldMailPages =>
    [
        new("/user/old-mail?address={user}", Who.Staff | Who.User,
            new FormRow("test", Who.Owners, "old=7%407.test&password=x") { Status = 422 },
            new FormRow("confirm", Who.Owners, "content=stale") { Status = 409 },
            new FormRow("start", Who.Owners, "content=stale") { Status = 409 },
            new FormRow("stop", Who.Owners))
        {
            Prepare = StartImportAsync,
        },
        new("/old-mail?tenant={tenant}", Who.Staff,
            new FormRow("preview", Who.Admins) { File = "address,password\nbob@{domain},x\n" })
        {
            Prepare = StartImportAsync,
        },
        new("/old-mail", Who.Staff, new FormRow("start", Who.Admins, "content=stale") { Status = 409 })
        {
            IsShown = false,
        },
    ];

    private static Task<JsonElement> StartImportAsync(ConsoleTenant tenant) => tenant.Site.ApiAsync(
        HttpMethod.Post, $"users/{tenant.User}/old-mail",
        new { server = "imap.old.test", user = "ann", password = "x" });
}
