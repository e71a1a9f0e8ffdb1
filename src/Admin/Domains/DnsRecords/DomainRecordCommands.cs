using System.CommandLine;
using System.Globalization;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Domains.Certificates;
using MailCluster.Admin.Domains.DnsPublishing;
using MailCluster.Admin.Outbound.Dkim;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Domains.DnsRecords;

/// <summary>The "domain dns", "domain unreachable" and "domain key" commands.</summary>
internal static class DomainRecordCommands
{
    public static void AddTo(AdminCommands commands) => commands.AddToGroup("domain", Records, Unreachable, Keys);

    private static Command Records(Terminal terminal, AdminTarget target)
    {
        var name = Name();
        var json = JsonOption.ForObject(terminal);
        var zone = new Option<bool>("--zone") { Description = "Prints a zone file that DNS providers can import" };
        var command = new Command(
            "dns", "Prints the DNS records that a domain should publish, and checks them") { name, json, zone };
        command.SetExamples("domain dns example.test", "domain dns example.test --zone");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var found = await client.PostAsync(
                $"domains/{AdminClient.Escape(arguments.GetRequiredValue(name))}/dns",
                DomainRecordJson.Default.DomainRecordsView, cancellationToken);
            if (arguments.GetValue(json))
            {
                terminal.Json(found, DomainRecordJson.Default.DomainRecordsView);
                return;
            }

            if (arguments.GetValue(zone) && found.Zone is not null)
            {
                Array.ForEach(found.Zone.TrimEnd().Split('\n'), terminal.Line);
                return;
            }

            foreach (var record in found.Records)
            {
                terminal.Line($"{record.State,-9} {record.Name} {record.Type}");
                terminal.Line($"          {record.Why}");
                if (record.State != "right")
                {
                    terminal.Line($"          publish: {record.Wanted}");
                    terminal.Line($"          found:   {(record.Found.Length > 0 ? record.Found : "nothing")}");
                }
            }

            CertificateCommand.WriteStates(terminal, found.Certificates);
            foreach (var warning in found.RoutingWarnings ?? [])
            {
                terminal.Line(warning);
            }
        });
    }

    private static Command Unreachable(Terminal terminal, AdminTarget target)
    {
        var json = JsonOption.ForArray(terminal);
        var command = new Command("unreachable", "Lists the domains whose MX records do not lead here") { json };
        command.SetExamples("domain unreachable");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var rows = await client.ListAsync(
                "unreachable-domains", DomainRecordJson.Default.PageMxStateView, cancellationToken);
            json.PrintListOr(arguments, rows, DomainRecordJson.Default.MxStateView, () => terminal.Table(
                ["Domain", "MX record", "Checked (UTC)"],
                [.. rows.Select(static row => new[] { row.Domain, row.State, TimeText.Write(row.Checked) })],
                "No domain is known to have a wrong MX record."));
        });
    }

    private static Command Keys(Terminal terminal, AdminTarget target)
    {
        var command = new Command("key", "Manages the DKIM keys of a domain");
        command.Add(List(terminal, target));
        command.Add(Add(terminal, target));
        command.Add(DkimCommands.Import(terminal, target));
        command.Add(Remove(terminal, target));
        command.Add(DkimCommands.Settings(terminal, target));
        command.Add(PublishingCommands.Delegate(terminal, target));
        return command;
    }

    private static Command List(Terminal terminal, AdminTarget target)
    {
        var name = Name();
        var json = JsonOption.ForObject(terminal);
        var command = new Command("list", "Lists the DKIM keys of a domain, newest first") { name, json };
        command.SetExamples("domain key list example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var found = await client.GetAsync(
                Path(arguments.GetRequiredValue(name)), DomainRecordJson.Default.SigningKeysView, cancellationToken);
            json.PrintOr(arguments, found, DomainRecordJson.Default.SigningKeysView, () => Print(terminal, found));
        });
    }

    private static Command Add(Terminal terminal, AdminTarget target)
    {
        var name = Name();
        var command =
            new Command("add", "Creates DKIM keys; signing starts once their records are found in DNS") { name };
        command.SetExamples("domain key add example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            Print(terminal, await client.PostAsync(
                Path(arguments.GetRequiredValue(name)), DomainRecordJson.Default.SigningKeysView, cancellationToken));
        });
    }

    private static Command Remove(Terminal terminal, AdminTarget target)
    {
        var name = Name();
        var selector = new Argument<string>("selector") { Description = "The selector, from 'domain key list'" };
        var command =
            new Command("remove", "Removes a DKIM key; keep its DNS record for a few days") { name, selector };
        command.SetExamples("domain key remove example.test rsa20260101-000000");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var key = arguments.GetRequiredValue(selector);
            await client.DeleteAsync(
                $"{Path(arguments.GetRequiredValue(name))}/{AdminClient.Escape(key)}", cancellationToken);
            terminal.Line($"The key {key} was removed.");
        });
    }

    /// <summary>Scripts get the four columns that were released, and find the state in --json.</summary>
    private static void Print(Terminal terminal, SigningKeysView found) => terminal.Table(
        ["Selector", "Algorithm", "Created", "State"],
        [
            .. found.Keys.Select(key => new[]
            {
                key.Selector, key.Algorithm, key.Made.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture),
                terminal.IsInteractive && key.State is not null ? key.State
                : key.Signs ? "yes" : key.State == DkimKeyState.Unused ? "no" : "not yet",
            }),
        ],
        "The domain has no DKIM keys. 'mailcluster domain dns' creates the first ones.");

    private static Argument<string> Name() => new("domain") { Description = "The domain, such as example.test" };

    private static string Path(string domain) => $"domains/{AdminClient.Escape(domain)}/keys";
}
