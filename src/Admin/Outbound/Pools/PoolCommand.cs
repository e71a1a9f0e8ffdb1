using System.CommandLine;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Outbound.Pools;

/// <summary>The "pool" commands.</summary>
internal static class PoolCommand
{
    public static void AddTo(AdminCommands commands) => commands.AddGroup(
        "pool", "Manages pools of source addresses for outbound mail. \"sending set\" assigns them", Set, List, Remove);

    private static Argument<string> Name() => new("name") { Description = "The pool's name" };

    private static Command Set(Terminal terminal, AdminTarget target)
    {
        var name = Name();
        var addresses = new Argument<string[]>("addresses")
        {
            Description = "Each IP address with its HELO name, as ADDRESS=NAME", Arity = ArgumentArity.OneOrMore,
        };
        var command = new Command("set", "Adds a pool, or replaces its addresses") { name, addresses };
        command.SetExamples("pool set acme 192.0.2.10=mail.acme.example 2001:db8::10=mail.acme.example");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var pool = await client.PutAsync(
                $"pools/{AdminClient.Escape(arguments.GetRequiredValue(name))}",
                NewPool.Parse(arguments.GetRequiredValue(addresses)), PoolJson.Default.NewPool,
                PoolJson.Default.PoolView, cancellationToken);
            Print(terminal, [pool]);
        });
    }

    private static Command List(Terminal terminal, AdminTarget target)
    {
        var json = JsonOption.ForArray(terminal);
        var command = new Command("list", "Lists the pools and the nodes that have each address") { json };
        command.SetExamples("pool list");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var pools = await client.ListAsync("pools", PoolJson.Default.PagePoolView, cancellationToken);
            json.PrintListOr(arguments, pools, PoolJson.Default.PoolView, () => Print(terminal, pools));
        });
    }

    private static Command Remove(Terminal terminal, AdminTarget target)
    {
        var name = Name();
        var command = new Command("remove", "Removes a pool that is not assigned") { name };
        command.SetExamples("pool remove acme");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var pool = arguments.GetRequiredValue(name);
            await client.DeleteAsync($"pools/{AdminClient.Escape(pool)}", cancellationToken);
            terminal.Line($"The pool {pool} was removed.");
        });
    }

    private static void Print(Terminal terminal, List<PoolView> pools)
    {
        terminal.Table(
            ["Pool", "Address", "HELO name", "Nodes", "Used by"],
            [
                .. pools.SelectMany(static pool => pool.Addresses, static (pool, one) => new[]
                {
                    pool.Name, one.Address, one.HeloName, one.Nodes.Count == 0 ? "none" : string.Join(", ", one.Nodes),
                    pool.UsersText(),
                }),
            ],
            "There are no pools, so all mail is sent from the nodes' default addresses.");
        foreach (var pool in pools.Where(static pool => pool.Problem is not null))
        {
            terminal.Error.WriteLine($"Warning: pool {pool.Name}: {pool.Problem}");
        }
    }
}
