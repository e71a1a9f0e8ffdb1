using System.CommandLine;
using MailCluster.Actors.JunkControl;
using MailCluster.Admin.Commands;
using static System.FormattableString;

namespace MailCluster.Admin.Filters.SenderLists;

/// <summary>The "sender" command.</summary>
internal static class SenderListCommand
{
    /// <summary>Keeps a request below the size limit of the admin API.</summary>
    private const int SendersPerRequest = 500;

    public static void AddTo(AdminCommands commands) => commands.AddGroup(
        "sender", "Manages the allowed and blocked senders of tenants and users", List,
        static (terminal, target) => Add(terminal, target, "allow", "Keeps mail from these senders out of junk"),
        static (terminal, target) => Add(terminal, target, "block", "Refuses mail from these senders"), Remove);

    private static Command List(Terminal terminal, AdminTarget target)
    {
        var json = JsonOption.ForArray(terminal);
        var command = new Command("list", "Lists allowed and blocked senders") { json };
        var path = AddOwner(command);
        command.SetExamples("sender list --tenant 'Example Ltd'", "sender list --user ann@example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var rows =
                await client.ListAsync(path(arguments), SenderListJson.Default.PageSenderView, cancellationToken);
            json.PrintListOr(arguments, rows, SenderListJson.Default.SenderView, () => terminal.Table(
                ["Sender", "Action", "Added"],
                [.. rows.Select(static row => new[] { row.Sender, row.Action, TimeText.Write(row.Added) })],
                "The list is empty."));
        });
    }

    private static Command Add(Terminal terminal, AdminTarget target, string action, string description)
    {
        var senders = Senders();
        var command = new Command(action, description) { senders };
        var path = AddOwner(command);
        command.SetExamples(
            $"sender {action} news@shop.test --user ann@example.test",
            $"sender {action} shop.test '*.shop.test' --tenant 'Example Ltd'");
        command.SetAction(async (arguments, cancellationToken) =>
        {
            var patterns = PatternsOf(arguments.GetRequiredValue(senders));
            using var client = target.Connect(arguments);
            foreach (var batch in patterns.Chunk(SendersPerRequest))
            {
                await client.SendAsync(
                    HttpMethod.Post, path(arguments), new SendersRequest(action, batch),
                    SenderListJson.Default.SendersRequest, cancellationToken);
            }

            terminal.Line(
                (patterns is [var one] ? $"{one} is" : Invariant($"{patterns.Length} senders are"))
                + (action == "allow" ? " allowed when SPF or DKIM passes for the sender's domain." : " blocked."));
        });
        return command;
    }

    private static Command Remove(Terminal terminal, AdminTarget target)
    {
        var senders = Senders();
        var command = new Command("remove", "Removes entries from a sender list") { senders };
        var path = AddOwner(command);
        command.SetExamples("sender remove news@shop.test --user ann@example.test");
        command.SetAction(async (arguments, cancellationToken) =>
        {
            var patterns = PatternsOf(arguments.GetRequiredValue(senders));
            using var client = target.Connect(arguments);
            foreach (var pattern in patterns)
            {
                await client.DeleteAsync(
                    new UrlQuery(path(arguments)).Add("sender", pattern).ToString(), cancellationToken);
                terminal.Line($"{pattern} was removed from the list.");
            }
        });
        return command;
    }

    private static Argument<string[]> Senders() => new("senders")
    {
        Description = "Addresses, domains, or *.domain for the subdomains of one", Arity = ArgumentArity.OneOrMore,
    };

    /// <summary>Checks all senders before the first is sent, so that a mistake changes nothing.</summary>
    private static string[] PatternsOf(string[] senders) =>
    [
        .. senders.Select(static sender => SenderPattern.Normalize(sender)
            ?? throw new CommandException(ExitCode.Usage, SenderListOperations.Invalid(sender).Detail)).Distinct(),
    ];

    /// <summary>Adds --tenant and --user, and returns a function that gives the path of the chosen list.</summary>
    private static Func<ParseResult, string> AddOwner(Command command)
    {
        var tenant = new Option<string?>("--tenant") { Description = "Uses the list for all users of this tenant" };
        var user = new Option<string?>("--user") { Description = "Uses the list of this user" };
        command.Add(tenant);
        command.Add(user);
        command.Validators.Add(result =>
        {
            if (result.GetResult(tenant) is null == result.GetResult(user) is null)
            {
                result.AddError("Use either --tenant or --user.");
            }
        });
        return arguments => arguments.GetValue(tenant) is { } name ? $"tenants/{AdminClient.Escape(name)}/senders"
            : $"users/{AdminClient.Escape(arguments.GetValue(user) ?? "")}/senders";
    }
}
