namespace MailCluster.Integration.WebConsole;

internal static partial class PageTable
{
    /// <summary>The example key of RFC 8463 Appendix A.</summary>
    private const string DkimSeed = "nWGxne/9WmC6hEr0kuwsxERJxWl7MmkZcDusAxyuf2A=";

    private static PageRow[] DkimPages =>
    [
        new("/domain/keys?domain={domain}", Who.Staff,
            new FormRow("check", Who.Staff), new FormRow("add", Who.Admins),
            new FormRow("remove", Who.Admins, "selector=old"),
            new FormRow("settings", Who.Admins, "algorithms=ed25519-sha256&days=90"),
            new FormRow("import", Who.Admins, "selector=mail") { File = DkimSeed })
        {
            Prepare = static tenant => tenant.Site.ApiAsync(
                HttpMethod.Put, $"domains/{tenant.Domain}/keys/old", new { privateKey = DkimSeed }),
        },
        new("/domain/mta-sts?domain={domain}", Who.Staff, new FormRow("mode", Who.Admins, "mode=none")),
    ];
}
