using System.CommandLine;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Mailboxes.Archive;

/// <summary>The command "tenant archive".</summary>
internal static class ArchiveCommand
{
    public static void AddTo(AdminCommands commands) => commands.AddToGroup("tenant", Archive);

    private static Command Archive(Terminal terminal, AdminTarget target)
    {
        var name = new Argument<string>("name") { Description = "The tenant's name" };
        var address = new Argument<string>("address")
        {
            Description = "A user of the tenant, an address at another server, or none. Without it, the command shows "
                + "the setting",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var json = JsonOption.ForObject(terminal);
        var command = new Command("archive", "Sets or shows the address that gets a copy of all the tenant's mail")
        {
            name, address, json,
        };
        command.SetExamples("tenant archive acme archive@example.test", "tenant archive acme none");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var path = $"tenants/{AdminClient.Escape(arguments.GetRequiredValue(name))}/archive";
            await (arguments.GetValue(address) switch
            {
                null => Task.CompletedTask,
                "none" => client.DeleteAsync(path, cancel),
                var to => client.SendAsync(
                    HttpMethod.Put, path, new NewArchive(to), ArchiveJson.Default.NewArchive, cancel),
            });
            var view = await client.GetAsync(path, ArchiveJson.Default.ArchiveView, cancel);
            json.PrintOr(arguments, view, ArchiveJson.Default.ArchiveView, () => terminal.Line(
                view.Address is null ? "Mail is not archived."
                : view.Problem is null ? $"Incoming and outgoing mail is copied to {view.Address}."
                : $"Mail is not archived, because {view.Problem}."));
        });
    }
}
