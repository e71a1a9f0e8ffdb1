using System.CommandLine;
using MailCluster.Admin.Commands;
using static System.FormattableString;

namespace MailCluster.Admin.Migration.Doors;

/// <summary>The "door" command.</summary>
internal static class DoorCommand
{
    public static void AddTo(AdminCommands commands) => commands.AddGroup(
        "door", "Passes the logins of users who have not moved yet on to their old server", Set, List, Check, Remove);

    public static Task<DoorCheckView> CheckAsync(AdminClient client, string domain, CancellationToken cancel) =>
        client.PostAsync($"domains/{AdminClient.Escape(domain)}/door/check", DoorJson.Default.DoorCheckView, cancel);

    private static Command Set(Terminal terminal, AdminTarget target)
    {
        var command = new Command("set", "Sets the old servers of domains, after it has tested them");
        var selection = new DoorSelection(command);
        var readSettings = AddSettings(command);
        var force = new Option<bool>("--force") { Description = "Saves the door even if a server cannot be reached" };
        command.Add(force);
        command.SetExamples(
            "door set example.test --imap imaps://old.example.test --pop3 pop3s://old.example.test",
            "door set --tenant 'Example Ltd' --imap imaps://192.0.2.1 --tls-name imap.example.test --keep-passwords");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var domains = await selection.FindAsync(client, arguments, cancel);
            DoorCheckView? view = null;
            foreach (var some in domains.Chunk(DoorOperations.DomainsMax))
            {
                view = await client.PostAsync(
                    "doors", new(some, readSettings(arguments), arguments.GetValue(force)),
                    DoorJson.Default.DoorRequest, DoorJson.Default.DoorCheckView, cancel);
            }

            Print(terminal, view!);
            terminal.Line(Invariant($"Domains whose logins now pass this door: {domains.Count:N0}."));
            if (!arguments.GetValue(force))
            {
                RequireWorking(view!);
            }
        });
    }

    private static Func<ParseResult, DoorSettings> AddSettings(Command command)
    {
        var imap = new Option<string>("--imap")
        {
            Description = "Names the IMAP server: imaps://host:993, or imap://host:143 for STARTTLS", Required = true,
        };
        var pop3 = new Option<string?>("--pop3")
        {
            Description = "Names the POP3 server: pop3s://host:995, or pop3://host:110 for STLS",
        };
        var sieve = new Option<string?>("--sieve") { Description = "Names the ManageSieve server: sieve://host:4190" };
        var name = new Option<string?>("--tls-name")
        {
            Description = "Expects this name in the certificates, instead of that of the server",
        };
        var pins = new Option<string[]>("--pin")
        {
            Description = "Accepts the certificate with this SHA-256 fingerprint, and no other. Can be repeated",
        };
        var address = new Option<string?>("--client-address")
        {
            Description = "Passes on the client's address by xclient (the default; ID in IMAP), proxy or none",
        };
        var keeps = new Option<bool>("--keep-passwords")
        {
            Description = "Stores each password that the old server accepts as the user's password here",
        };
        var limit = new Option<int?>("--max-connections")
        {
            Description = "Limits the connections of each node to each server. The default is 10000",
        };
        foreach (var option in (Option[])[imap, pop3, sieve, name, pins, address, keeps, limit])
        {
            command.Add(option);
        }

        return arguments => new(
            arguments.GetRequiredValue(imap), arguments.GetValue(pop3), arguments.GetValue(sieve),
            arguments.GetValue(name), arguments.GetValue(pins), arguments.GetValue(address), arguments.GetValue(keeps),
            arguments.GetValue(limit));
    }

    private static Command List(Terminal terminal, AdminTarget target)
    {
        var json = JsonOption.ForArray(terminal);
        var command = new Command("list", "Lists the doors, with their domains") { json };
        command.SetExamples("door list");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var doors = (await client.GetAsync("doors", DoorJson.Default.DoorsView, cancel)).Items;
            json.PrintListOr(arguments, doors, DoorJson.Default.DoorView, () => terminal.Table(
                ["IMAP", "POP3", "ManageSieve", "Keeps passwords", "Domains", "Among them"],
                [
                    .. doors.Select(static one => (string[])
                    [
                        one.Door.Imap, one.Door.Pop3 ?? "", one.Door.Sieve ?? "", one.Door.KeepPasswords ? "yes" : "no",
                        Invariant($"{one.Domains}"), string.Join(' ', one.FirstDomains),
                    ]),
                ],
                "No domain has a door.", "ManageSieve", "POP3"));
        });
    }

    private static Command Check(Terminal terminal, AdminTarget target)
    {
        var domain = new Argument<string>("domain") { Description = "A domain that has a door" };
        var json = JsonOption.ForObject(terminal);
        var command = new Command("check", "Tests a domain's old servers, and reads their capabilities again")
        {
            domain, json,
        };
        command.SetExamples("door check example.test");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var view = await CheckAsync(client, arguments.GetRequiredValue(domain), cancel);
            json.PrintOr(arguments, view, DoorJson.Default.DoorCheckView, () => Print(terminal, view));
            RequireWorking(view);
        });
    }

    private static Command Remove(Terminal terminal, AdminTarget target)
    {
        var command = new Command("remove", "Stops passing on the logins of domains, and ends their passed sessions");
        var selection = new DoorSelection(command);
        var force = new Option<bool>("--force")
        {
            Description = "Removes the door even if users still work at the old server",
        };
        command.Add(force);
        command.SetExamples("door remove example.test");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var domains = await selection.FindAsync(client, arguments, cancel);
            foreach (var some in domains.Chunk(DoorOperations.DomainsMax))
            {
                await client.SendAsync(
                    HttpMethod.Post, "doors/remove", new(some, arguments.GetValue(force)),
                    DoorJson.Default.DoorRemovalRequest, cancel);
            }

            terminal.Line(Invariant($"Domains that now have no door: {domains.Count:N0}."));
        });
    }

    private static void RequireWorking(DoorCheckView view)
    {
        if (view.Servers.Any(static server => server.Problem is not null))
        {
            throw new CommandException(ExitCode.Refused, "Logins through this door fail temporarily.");
        }
    }

    private static void Print(Terminal terminal, DoorCheckView view)
    {
        foreach (var server in view.Servers)
        {
            terminal.Line($"{server.Server}: {server.Problem ?? "ready for logins"}");
        }
    }
}
