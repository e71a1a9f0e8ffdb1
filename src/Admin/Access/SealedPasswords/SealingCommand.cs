using System.CommandLine;
using MailCluster.Admin.Commands;
using static System.FormattableString;

namespace MailCluster.Admin.Access.SealedPasswords;

/// <summary>The "passwords" commands.</summary>
internal static class SealingCommand
{
    private const string Route = "password-sealing";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    public static void AddTo(AdminCommands commands) => commands.AddGroup(
        "passwords", "Seals the stored passwords under the master key", Status,
        static (terminal, target) => Change(terminal, target, seals: true),
        static (terminal, target) => Change(terminal, target, seals: false));

    public static Task<SealingView> ReadAsync(AdminClient client, CancellationToken cancellationToken) =>
        client.GetAsync(Route, SealingJson.Default.SealingView, cancellationToken);

    private static Command Status(Terminal terminal, AdminTarget target)
    {
        var json = JsonOption.ForObject(terminal);
        var command = new Command("status", "Shows whether the passwords are sealed") { json };
        command.SetExamples("passwords status");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var view = await ReadAsync(client, cancellationToken);
            json.PrintOr(arguments, view, SealingJson.Default.SealingView, () => terminal.Line(Describe(view)));
        });
    }

    private static Command Change(Terminal terminal, AdminTarget target, bool seals)
    {
        var command = seals
            ? new Command("seal", "Encrypts all stored passwords; losing the master key then loses them")
            : new Command("unseal", "Stores all passwords as hashes that need no master key");
        command.SetExamples($"passwords {command.Name}");
        return target.Bind(command, async (client, _, cancel) =>
        {
            await (seals ? client.PostAsync(Route, cancel) : client.DeleteAsync(Route, cancel));
            var view = await ProgressDisplay.RunAsync(
                terminal, seals ? "Sealing" : "Unsealing", isQuiet: false,
                progress => FollowAsync(client, seals ? SealingView.Sealing : SealingView.Unsealing, progress, cancel));
            terminal.Line(view.State == (seals ? SealingView.Sealed : SealingView.Unsealed) ? Describe(view)
                : throw new CommandException(ExitCode.Refused, $"Another command has reversed this. {Describe(view)}"));
        });
    }

    private static async Task<SealingView> FollowAsync(
        AdminClient client, string running, Action<long, long> progress, CancellationToken cancellationToken)
    {
        var view = await ReadAsync(client, cancellationToken);
        while (view.State == running)
        {
            await Task.Delay(PollInterval, TimeProvider.System, cancellationToken);
            view = await ReadAsync(client, cancellationToken);
            progress(view.Done, view.Total);
        }

        return view;
    }

    private static string Describe(SealingView view) => view.State switch
    {
        SealingView.Sealed => "The passwords are sealed. Backups from before the sealing still allow guessing them.",
        SealingView.Unsealed => "The passwords are not sealed, so a copy of the database allows guessing them.",
        _ => Invariant($"The job password-sealing is {view.State} the passwords: {view.Done:N0} of {view.Total:N0}."),
    };
}
