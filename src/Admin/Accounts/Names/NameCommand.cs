using System.CommandLine;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Accounts.Names;

/// <summary>The "user name" command.</summary>
internal static class NameCommand
{
    public static void AddTo(AdminCommands commands) => commands.AddToGroup("user", Name);

    private static Command Name(Terminal terminal, AdminTarget target)
    {
        var address = CommandArguments.User();
        var name = new Argument<string?>("name")
        {
            Description = "The new name; an empty one removes the name", Arity = ArgumentArity.ZeroOrOne,
        };
        var command = new Command("name", "Sets or shows a user's full name") { address, name };
        command.SetExamples("user name ann@example.test 'Ann Lee'");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var user = arguments.GetRequiredValue(address);
            var path = $"users/{AdminClient.Escape(user)}/name";
            if (arguments.GetValue(name) is not { } wanted)
            {
                terminal.Line((await client.GetAsync(path, NameJson.Default.NameView, cancellationToken)).Name);
                return;
            }

            await client.SendAsync(HttpMethod.Put, path, new(wanted), NameJson.Default.NameView, cancellationToken);
            terminal.Line($"The name of {user} was set.");
        });
    }
}
