using System.CommandLine;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Domains.DomainClaims;

/// <summary>The "domain" subcommands for domains that wait for proof or approval.</summary>
internal static class DomainClaimCommand
{
    public static void AddTo(AdminCommands commands) => commands.AddToGroup(
        "domain", Pending,
        Change("verify", "Activates a pending domain if its TXT record is published", "is active"),
        Change("approve", "Activates a pending domain without proof", "is active"),
        Change("reject", "Rejects or withdraws a pending domain", "is no longer pending"));

    private static Command Pending(Terminal terminal, AdminTarget target)
    {
        var json = JsonOption.ForArray(terminal);
        var command = new Command("pending", "Lists the domains that wait for proof or approval") { json };
        command.SetExamples("domain pending");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var rows = await client.ListAsync(
                "pending-domains", DomainClaimJson.Default.PageDomainClaimView, cancellationToken);
            json.PrintListOr(arguments, rows, DomainClaimJson.Default.DomainClaimView, () => terminal.Table(
                ["Domain", "Tenant", "Added", "TXT record", "Text"],
                [.. rows.Select(row => new[]
                {
                    row.Name, row.Tenant, TimeText.Write(row.Created), row.RecordName, row.RecordText,
                })],
                "No domain is pending.", "Added"));
        });
    }

    private static AdminCommandFactory Change(string verb, string description, string result) => (terminal, target) =>
    {
        var name = new Argument<string>("name") { Description = "The domain, from 'domain pending'" };
        var tenant = new Option<string?>("--tenant") { Description = "The tenant, if several claim the domain" };
        var command = new Command(verb, description) { name, tenant };
        command.SetExamples($"domain {verb} example.test");
        command.SetAction(async (arguments, cancellationToken) =>
        {
            using var client = target.Connect(arguments);
            var domain = arguments.GetRequiredValue(name);
            var suffix = verb == "reject" ? "" : $"/{verb}";
            var path = new UrlQuery($"pending-domains/{AdminClient.Escape(domain)}{suffix}")
                .Add("tenant", arguments.GetValue(tenant)).ToString();
            await (verb == "reject"
                ? client.DeleteAsync(path, cancellationToken) : client.PostAsync(path, cancellationToken));
            terminal.Line($"The domain {domain} {result}.");
        });
        return command;
    };
}
