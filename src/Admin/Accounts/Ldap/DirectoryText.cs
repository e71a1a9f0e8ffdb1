using System.Globalization;
using System.Security.Cryptography.X509Certificates;

namespace MailCluster.Admin.Accounts.Ldap;

/// <summary>Describes a directory for the command line, the console and the audit log.</summary>
internal static class DirectoryText
{
    public static (string Name, string Value)[] Settings(DirectorySettings settings) =>
    [
        ("Servers", settings.Servers.IsEmpty
            ? $"from the SRV records of _ldap._tcp.{settings.Domain}" : string.Join(' ', settings.Servers)),
        ("Trusted CAs", settings.CaCertificates is { } pem ? Authorities(pem) : "those of the system"),
        ("Bind name", settings.BindDn ?? "none (anonymous)"),
        ("Search base", settings.SearchBase),
        ("User filter", settings.UserFilter?.ReplaceLineEndings(" ") ?? "default"),
        ("Group filter", settings.GroupFilter?.ReplaceLineEndings(" ") ?? "default"),
        ("Client certificate", settings.ClientCertificate is { } chain ? Authorities(chain) : "none"),
        ("Id attribute", settings.IdAttribute ?? "detected"),
        ("Mail attribute", settings.MailAttribute),
        ("Alias attributes", string.Join(' ', settings.AliasAttributes)),
        ("Interval", Interval(settings)),
        ("Suspension limit", settings.SuspendLimit?.ToString(CultureInfo.InvariantCulture) ?? SyncLimits.DefaultText),
        ("Local users", settings.KeepLocalUsers ? "are kept local" : "are linked to the entry with their address"),
    ];

    public static string Interval(DirectorySettings settings) => settings.IntervalSeconds switch
    {
        0 => "off",
        var seconds when seconds % 3600 == 0 => $"{seconds / 3600}h",
        var seconds => seconds % 60 == 0 ? $"{seconds / 60}m" : $"{seconds}s",
    };

    public static string Summary(SyncReport report) => report switch
    {
        { Result: SyncReport.Failed } => $"The sync failed ({report.Counts}). {report.Problem}",
        { Result: SyncReport.Stopped, DryRun: false } => $"{report.Problem} Nothing was changed.",
        _ => $"Read {Count(report.Users, "user")} and {Count(report.Groups, "group")} from {report.Server}. "
            + (report.DryRun ? $"Dry run, so nothing was changed. Planned: {report.Counts}."
                : $"Done: {report.Counts}.")
            + (report.Problem is null ? "" : $" {report.Problem} It will need a confirmation."),
    };

    private static string Count(int number, string noun) => $"{number} {noun}{(number == 1 ? "" : "s")}";

    private static string Authorities(string pem)
    {
        var certificates = new X509Certificate2Collection();
        certificates.ImportFromPem(pem);
        return string.Join("; ", certificates.Select(static one => $"{one.Subject} ({one.Thumbprint[..8]})"));
    }
}
