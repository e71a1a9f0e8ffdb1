using System.CommandLine;
using System.Diagnostics.Metrics;
using MailCluster.Admin.Commands;
using MailCluster.Frontend.Commands.Doctor.Deliverability;
using MailCluster.Frontend.Options;
using MailCluster.Remote.Dns;

namespace MailCluster.Frontend.Commands.Doctor;

/// <summary>
/// Checks a host without changing it, whether or not its node is running. It contacts only the configured resolvers,
/// database, object store and milters, the node's own HTTP endpoint, and the host given with --probe.
/// </summary>
internal sealed class DoctorCommand(Terminal terminal, TimeProvider time)
{
    /// <summary>Only the answers about this host are used again; those about a domain are used once.</summary>
    private const int CachedAnswersMax = 4096;

    private readonly Option<string?> _config = new("--config")
    {
        Description = $"The node's configuration. Default: {AdminTarget.ConfigVariable}.",
    };

    private readonly Option<string?> _data = new("--data")
    {
        Description = "The data directory; overrides Node.DataDirectory.",
    };

    private readonly Option<string[]> _domains = new("--domain")
    {
        Description = "Checks the DNS records of this domain only; can be repeated. Default: all hosted domains.",
    };

    private readonly Option<string?> _probe = new("--probe")
    {
        HelpName = "host[:port]",
        Description = "Tests outbound port 25 by reading the greeting of this mail server; no mail is sent. "
            + "Without this option, no mail server is contacted.",
    };

    private readonly Option<bool> _json = new("--json") { Description = "Prints one JSON object with all findings." };

    public static Command Make(Terminal terminal, TimeProvider time)
    {
        var doctor = new DoctorCommand(terminal, time);
        var command = new Command(
            "doctor",
            "Checks the configuration, database, object store, disk, ports, milters, certificates and DNS records, and "
                + "says how to fix each problem. Exits with 0 if there is no error, 1 if there is, and 78 if the "
                + "configuration is invalid")
        {
            doctor._config, doctor._data, doctor._domains, doctor._probe, doctor._json,
        };
        command.SetExamples("doctor", "doctor --probe mx.example.net", "doctor --domain example.org --json");
        command.SetAction(doctor.RunAsync);
        return command;
    }

    private async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        var probe = arguments.GetValue(_probe) is { } named ? ProbeTarget.Parse(named) : null;
        var file = AdminTarget.ConfigurationOf(arguments.GetValue(_config));
        if (file is "" || arguments.GetValue(_data) is "")
        {
            throw new CommandException(ExitCode.Usage, "--config and --data need a path.");
        }

        file = file is null ? null : Path.GetFullPath(file);
        var report = new DoctorReport(terminal.Output, arguments.GetValue(_json));
        LoadedConfiguration loaded;
        try
        {
            loaded = ConfigurationLoader.Load(file, arguments.GetValue(_data));
        }
        catch (ConfigurationFaultException invalid)
        {
            report.Add(ConfigurationCheck.Name, invalid.Faults.Select(ConfigurationCheck.Of));
            report.End();
            return ExitCode.Configuration;
        }

        var account = await ServiceAccount.OfAsync(loaded.Options.Node.DataDirectory);
        var context = new DoctorContext(loaded.Options, new CommandHints(file), account, time);
        report.Add(ConfigurationCheck.Name, await ConfigurationCheck.RunAsync(context, loaded, file));
        report.Add(RecommendationCheck.Name, RecommendationCheck.Run(loaded.Options));
        await CheckHostAsync(context, arguments.GetValue(_domains) ?? [], probe, report, cancellationToken);
        report.End();
        return report.Errors > 0 ? ExitCode.Refused : ExitCode.Done;
    }

    private async Task CheckHostAsync(
        DoctorContext context, string[] domains, ProbeTarget? probe, DoctorReport report,
        CancellationToken cancellationToken)
    {
        await using var database = new DatabaseCheck(context);
        report.Add(DatabaseCheck.Name, await database.RunAsync(cancellationToken));
        report.Add(UpgradeCheck.Name, await UpgradeCheck.RunAsync(context, database.Store, cancellationToken));
        var masterKey = new MasterKeyCheck(context);
        report.Add(MasterKeyCheck.Name, await masterKey.RunAsync(database.Store, cancellationToken));
        report.Add(
            ObjectStoreCheck.Name, await new ObjectStoreCheck(context).RunAsync(database.Store, cancellationToken));
        report.Add(TrialCheck.Name, await TrialCheck.RunAsync(context, database.Store, cancellationToken));
        report.Add(DiskCheck.Name, await DiskCheck.RunAsync(context, database.Store?.ReusableBytes ?? 0));
        report.Add(PortCheck.Name, await PortCheck.RunAsync(context, cancellationToken));
        report.Add(ProxyCheck.Name, await ProxyCheck.RunAsync(context, database.Store, cancellationToken));
        report.Add(
            MilterCheck.Name,
            (await MilterCheck.RunAsync(context, cancellationToken))
                .Concat(await RspamdCheck.RunAsync(context.Options.Junk, cancellationToken)).ToArray());
        report.Add(ClassifierCheck.Name, await ClassifierCheck.RunAsync(context, database.Store, cancellationToken));
        report.Add(CertificateCheck.Name, await CertificateCheck.RunAsync(context));
        report.Add(
            CertificateCheck.Name, await AcmeCheck.RunAsync(context, database.Store, domains, cancellationToken));

        await using var services = new ServiceCollection().AddMetrics().BuildServiceProvider();
        var outbound = context.Options.Outbound;
        var dns = new DnsLookup(
            new DnsOptions
            {
                Servers = outbound.Resolvers, Trust = outbound.ResolverTrust, AnswersMax = CachedAnswersMax,
            },
            new DnsMetrics(services.GetRequiredService<IMeterFactory>()), time);
        report.Add(ReverseDnsCheck.Name, await ReverseDnsCheck.RunAsync(context, dns, cancellationToken));
        report.Add(PoolCheck.Name, await new PoolCheck(context, dns).RunAsync(database.Store, cancellationToken));
        var withKeys = masterKey.CanReadSecrets ? database.Store : null;
        var deliverability = new DeliverabilityCheck(context, dns);
        await deliverability.BeginAsync(withKeys, probe, cancellationToken);
        await new DomainCheck(context, dns, report, deliverability).RunAsync(withKeys, domains, cancellationToken);
        report.Add(DeliverabilityCheck.Name, deliverability.End());
        report.Add(PublishingCheck.Name, await PublishingCheck.RunAsync(context, database.Store, cancellationToken));
        report.Add(
            DirectorySyncCheck.Name, await DirectorySyncCheck.RunAsync(context, database.Store, cancellationToken));
        report.Add(DoorCheck.Name, await DoorCheck.RunAsync(context, database.Store, cancellationToken));
        report.Add(RecoveryCheck.Name, await RecoveryCheck.RunAsync(context, database.Store, cancellationToken));
        report.Add(DaneCheck.Name, await DaneCheck.RunAsync(context, dns, cancellationToken));
        report.Add(OutboundCheck.Name, OutboundCheck.CheckSetting(context, database.HasOutboundMail));
        report.Add(OutboundCheck.Name, await OutboundCheck.ProbeAsync(context, dns, probe, cancellationToken));
    }
}
