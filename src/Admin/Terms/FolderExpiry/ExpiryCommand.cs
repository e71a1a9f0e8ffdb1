using System.CommandLine;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Terms.FolderExpiry;

/// <summary>The command "tenant expiry".</summary>
internal static class ExpiryCommand
{
    public static void AddTo(AdminCommands commands) => commands.AddToGroup("tenant", Expiry);

    private static Command Expiry(Terminal terminal, AdminTarget target)
    {
        var name = new Argument<string>("name") { Description = "The tenant's name" };
        var (trash, junk, json) = (Days("Trash"), Days("Junk"), JsonOption.ForObject(terminal));
        var command = new Command("expiry", "Sets or shows how long messages stay in Trash and Junk")
        {
            name, trash, junk, json,
        };
        command.SetExamples("tenant expiry acme --trash 30d --junk 2w", "tenant expiry acme --trash none");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var path = $"tenants/{AdminClient.Escape(arguments.GetRequiredValue(name))}/expiry";
            var change = new ExpiryChange(arguments.GetValue(trash), arguments.GetValue(junk));
            if (change is not { Trash: null, Junk: null })
            {
                await client.SendAsync(HttpMethod.Patch, path, change, ExpiryJson.Default.ExpiryChange, cancel);
            }

            var view = await client.GetAsync(path, ExpiryJson.Default.ExpiryView, cancel);
            json.PrintOr(arguments, view, ExpiryJson.Default.ExpiryView, () =>
            {
                terminal.Line($"Trash: {Describe(view.TrashDays)}");
                terminal.Line($"Junk: {Describe(view.JunkDays)}");
            });
        });
    }

    private static Option<string> Days(string folder) => new($"--{folder.ToLowerInvariant()}")
    {
        HelpName = "days",
        Description = $"Removes a message this long after it entered {folder}: {ExpiryOperations.Forms}",
    };

    private static string Describe(int? days) =>
        days is null ? "messages are kept" : $"messages are removed after {days} {(days == 1 ? "day" : "days")}";
}
