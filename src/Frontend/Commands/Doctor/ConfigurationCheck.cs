using System.Net;
using MailCluster.Admin.Commands;
using MailCluster.Frontend.Options;

namespace MailCluster.Frontend.Commands.Doctor;

/// <summary>Reports settings that are invalid, have no effect, or name files that the node cannot read.</summary>
internal static class ConfigurationCheck
{
    public const string Name = "configuration";

    public static Finding Of(ConfigurationFault fault) => Finding.Error(
        fault.Key, fault.Value is null ? fault.Allowed : $"\"{fault.Value}\" is not allowed; allowed: {fault.Allowed}",
        "Correct this (see configuration.md) and run doctor again. On a new host, run \"mailcluster init\" first.");

    public static async Task<List<Finding>> RunAsync(DoctorContext context, LoadedConfiguration loaded, string? file)
    {
        var options = context.Options;
        List<Finding> findings =
        [
            file is null
                ? Finding.Warning(
                    "defaults", "No configuration file was given, so the defaults and the environment are checked.",
                    $"Name the node's file with --config or {AdminTarget.ConfigVariable}. \"mailcluster init\" writes one.")
                : await context.CheckReadableAsync(file, "--config") ?? Finding.Ok(file, "The file is valid."),
            .. loaded.Advice.Select(static advice => Finding.Warning(
                "setting", advice, "Remove the setting to use its default, unless you need this value.")),
            .. loaded.NotInForce.Select(static entry => Finding.Warning(
                entry.Path, $"This setting has no effect without {entry.Waits}.", "Remove the setting.")),
        ];
        var gateways = options.Smtp.Bindings.Where(static one => one.Role == Shared.Smtp.SmtpRole.Gateway);
        if (gateways.SelectMany(static one => one.Endpoints).All(static at => IPAddress.IsLoopback(at.Address)))
        {
            findings.Add(Finding.Warning(
                "Smtp.Bindings", "No gateway listener can be reached from other machines.",
                "Add a listener with \"Role\": \"Gateway\" and \"Endpoint\": \"[::]:25\", unless a proxy on this "
                    + "machine forwards port 25."));
        }

        foreach (var (setting, path) in FilesOf(options))
        {
            if (path is not null && await context.CheckReadableAsync(path, setting) is { } unreadable)
            {
                findings.Add(unreadable);
            }
        }

        return findings;
    }

    private static IEnumerable<(string Setting, string? Path)> FilesOf(MailClusterOptions options) =>
    [
        ("Outbound.AuthorityFile", options.Outbound.AuthorityFile),
        .. options.Outbound.Routes.Select(static route => ("Outbound.Routes[].PasswordFile", route.PasswordFile)),
        .. options.Outbound.Routes.Select(static route => ("Outbound.Routes[].OAuthFile", route.OAuthFile)),
        ("Accounts.NtlmUserFile", options.Accounts.NtlmUserFile),
        ("Accounts.KerberosKeytabFile", options.Accounts.KerberosKeytabFile),
        ("Cluster.CaFile", CertificateCheck.HasClusterTls(options) ? options.Cluster.CaFile : null),
    ];
}
