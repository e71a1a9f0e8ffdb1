using System.CommandLine;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Domains.DomainSetups;

/// <summary>The "domain setup" and "domain stuck" commands.</summary>
internal static class SetupCommands
{
    public static void AddTo(AdminCommands commands) => commands.AddToGroup("domain", Setup, Stuck);

    private static Command Setup(Terminal terminal, AdminTarget target)
    {
        var name = new Argument<string>("domain") { Description = "The domain, such as example.test" };
        var tenant = new Option<string?>("--tenant") { Description = "The tenant, if several claim the domain" };
        var oldMail = new Option<string?>("--old-mail") { Description = "Sets the state of the step old-mail" };
        oldMail.AcceptOnlyFromAmong(StepState.Open, StepState.Done, StepState.Skipped);
        var json = JsonOption.ForObject(terminal);
        var command = new Command("setup", "Checks each step of a domain's setup") { name, tenant, oldMail, json };
        command.SetExamples("domain setup example.test", "domain setup example.test --old-mail done");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var path = $"domains/{AdminClient.Escape(arguments.GetRequiredValue(name))}/setup";
            if (arguments.GetValue(oldMail) is { } state)
            {
                await client.SendAsync(
                    HttpMethod.Put, $"{path}/old-mail", new OldMailRequest(state), SetupJson.Default.OldMailRequest,
                    cancel);
            }

            var query = new UrlQuery(path).Add("tenant", arguments.GetValue(tenant));
            var view = await client.PostAsync(query.ToString(), SetupJson.Default.DomainSetupView, cancel);
            json.PrintOr(arguments, view, SetupJson.Default.DomainSetupView, () => terminal.Table(
                ["Step", "State"], [.. view.Steps.Select(static step => new[] { step.Name, step.State })],
                "The setup has no steps."));
        });
    }

    private static Command Stuck(Terminal terminal, AdminTarget target)
    {
        var tenant = new Option<string?>("--tenant") { Description = "Lists only the domains of this tenant" };
        var step = new Option<string?>("--step") { Description = "Lists only the domains at this step" };
        step.AcceptOnlyFromAmong(SetupSteps.All);
        var json = JsonOption.ForArray(terminal);
        var command = new Command("stuck", "Lists the domains whose setup is not finished, with their next step")
        {
            tenant, step, json,
        };
        command.SetExamples("domain stuck", "domain stuck --step mx");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var query = new UrlQuery("stuck-domains")
                .Add("tenant", arguments.GetValue(tenant)).Add("step", arguments.GetValue(step));
            var rows = await client.ListAsync(query.ToString(), SetupJson.Default.PageStuckDomainView, cancel);
            json.PrintListOr(arguments, rows, SetupJson.Default.StuckDomainView, () => terminal.Table(
                ["Domain", "Tenant", "Step", "Added (UTC)"],
                [.. rows.Select(static row => new[] { row.Domain, row.Tenant, row.Step, TimeText.Write(row.Added) })],
                "No domain is stuck in its setup."));
        });
    }
}
