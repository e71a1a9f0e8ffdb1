using System.CommandLine;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Terms.Lifecycle;

/// <summary>The commands "lock" and "unlock" of tenants and users, and "tenant terminate".</summary>
internal static class LifecycleCommands
{
    private const string Tenant = "tenant";

    public static void AddTo(AdminCommands commands)
    {
        foreach (var kind in (string[])[Tenant, "user"])
        {
            commands.AddToGroup(
                kind, (terminal, target) => Lock(terminal, target, kind),
                (terminal, target) => Unlock(terminal, target, kind));
        }

        commands.AddToGroup(Tenant, Terminate);
    }

    private static Argument<string> NameOf(string kind) =>
        kind == Tenant ? new("name") { Description = "The tenant's name" } : CommandArguments.User();

    private static string ExampleOf(string kind) => kind == Tenant ? "'Example Ltd'" : "ann@example.test";

    private static Command Lock(Terminal terminal, AdminTarget target, string kind)
    {
        var owner = NameOf(kind);
        var message = new Option<string?>("--message") { Description = "The text that the console shows at a login" };
        var command = new Command("lock", $"Locks a {kind}: mail arrives, but nobody reads, sends or forwards it")
        {
            owner, message,
        };
        command.SetExamples($"{kind} lock {ExampleOf(kind)} --message 'Invoice 1042 is overdue.'");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var name = arguments.GetRequiredValue(owner);
            await client.SendAsync(
                HttpMethod.Put, $"{kind}s/{AdminClient.Escape(name)}/lock", new NewLock(arguments.GetValue(message)),
                LifecycleJson.Default.NewLock, cancellationToken);
            terminal.Line($"{name} is locked.");
        });
    }

    private static Command Unlock(Terminal terminal, AdminTarget target, string kind)
    {
        var owner = NameOf(kind);
        var command = new Command("unlock", $"Lifts the host's lock of a {kind}") { owner };
        command.SetExamples($"{kind} unlock {ExampleOf(kind)}");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var name = arguments.GetRequiredValue(owner);
            await client.DeleteAsync($"{kind}s/{AdminClient.Escape(name)}/lock", cancellationToken);
            terminal.Line($"The lock of {name} is lifted.");
        });
    }

    private static Command Terminate(Terminal terminal, AdminTarget target)
    {
        var (tenant, confirmation) = (NameOf(Tenant), new Confirmation());
        var undo = new Option<bool>("--undo") { Description = "Returns the tenant to its earlier state" };
        var forGood = new Option<bool>("--for-good") { Description = "Erases everything now, which frees the names" };
        var command = new Command(
            "terminate", "Refuses a tenant's logins and mail, and erases the tenant after Quota.KeepRemovedUsers")
        {
            tenant, undo, forGood,
        };
        confirmation.AddTo(command);
        command.Validators.Add(result =>
        {
            if (result.GetValue(undo) && result.GetValue(forGood))
            {
                result.AddError("Use either --undo or --for-good.");
            }
        });
        command.SetExamples("tenant terminate 'Example Ltd'", "tenant terminate 'Example Ltd' --undo");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var name = arguments.GetRequiredValue(tenant);
            var path = $"tenants/{AdminClient.Escape(name)}/termination";
            if (arguments.GetValue(undo))
            {
                await client.DeleteAsync(path, cancellationToken);
                terminal.Line($"Tenant {name} has its earlier state again.");
                return;
            }

            confirmation.Require(arguments, terminal, $"Terminate {name} with all its domains, users and mail?");
            var done = await client.PutAsync(
                arguments.GetValue(forGood) ? $"{path}?forGood=true" : path, LifecycleJson.Default.TerminationView,
                cancellationToken);
            terminal.Line(done.RestorableUntil is { } until
                ? $"Tenant {name} is terminated. --undo restores it until {TimeText.Write(until)}."
                : $"Tenant {name} is terminated, and is being erased.");
        });
    }
}
