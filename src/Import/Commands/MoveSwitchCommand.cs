using System.CommandLine;
using System.Runtime.InteropServices;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.Moves;
using MailCluster.Frontend.Admin;
using MailCluster.Import.Moves;
using static System.FormattableString;

namespace MailCluster.Import.Commands;

/// <summary>The command "move switch", which moves users whose logins pass a door while they keep working.</summary>
internal sealed class MoveSwitchCommand
{
    private const int SecondsMax = 3600;
    private const int NamedMax = 10;

    private readonly Option<bool> _yes = new("--yes")
    {
        Description = "Lets the last pass delete large parts of a mailbox that are gone from the source",
    };

    private readonly Option<bool> _acceptDifferences = new("--accept-differences")
    {
        Description = "Opens mailboxes that differ from their source. The differences are still listed",
    };

    private readonly Option<bool> _acceptPasswords = new("--accept-passwords")
    {
        Description = "Also switches users whose password here may not be the one that the old server accepts",
    };

    private readonly Option<int> _holdMax = new("--max-hold")
    {
        Description = "Sends a user back to the old server after a hold of this many seconds",
        DefaultValueFactory = _ => 120,
    };

    private readonly Option<int> _lateAfter = new("--late-after")
    {
        Description = "Fetches mail that the old server still had in its queue this many seconds after each switch",
        DefaultValueFactory = _ => 10,
    };

    private readonly Command _command = new(
        "switch", "Moves users from behind a door: carries the login, copies and verifies the mail, and opens it here");

    private readonly Terminal _terminal;
    private readonly AdminTarget _target;
    private readonly MoveSelection _selection;
    private readonly MoveSourceOptions _sources;
    private readonly UserFileOptions _userFile;
    private readonly VerificationOptions _checks;
    private readonly Option<bool> _json;

    private MoveSwitchCommand(Terminal terminal, AdminTarget target)
    {
        _terminal = terminal;
        _target = target;
        _selection = new(_command);
        _sources = new(terminal, _command, allowsCluster: false);
        _userFile = new(_command);
        _checks = new(_command);
        _json = JsonOption.ForArray(terminal);
        Array.ForEach<Option>([_yes, _acceptDifferences, _acceptPasswords, _holdMax, _lateAfter, _json], _command.Add);
        _command.SetExamples(
            "move switch ann@example.test --maildir /var/vmail/%d/%n/Maildir --users /etc/dovecot/users",
            "move switch --tenant 'Example Ltd' --imap old.example.test --login '%u*admin' --password-file master");
    }

    public static Command Make(Terminal terminal, AdminTarget target)
    {
        var made = new MoveSwitchCommand(terminal, target);
        return target.Bind(made._command, made.RunAsync);
    }

    private static TimeSpan ReadSeconds(ParseResult arguments, Option<int> option, int min)
    {
        var seconds = arguments.GetValue(option);
        return seconds >= min && seconds <= SecondsMax ? TimeSpan.FromSeconds(seconds)
            : throw new CommandException(ExitCode.Usage, Invariant($"{option.Name}: use {min} to {SecondsMax}."));
    }

    /// <summary>The first signal undoes the holds. The second one ends the process.</summary>
    private static PosixSignalRegistration InterruptBy(PosixSignal signal, CancellationTokenSource interrupt) =>
        PosixSignalRegistration.Create(signal, context =>
        {
            context.Cancel = !interrupt.IsCancellationRequested;
            interrupt.Cancel();
        });

    private static async Task RunUntilSignalAsync(
        SwitchRun run, IReadOnlyList<(UserView, MovedMailbox)> users, CancellationToken cancel)
    {
        using var interrupt = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        using var byKey = InterruptBy(PosixSignal.SIGINT, interrupt);
        using var byKill = InterruptBy(PosixSignal.SIGTERM, interrupt);
        using var byLogout = InterruptBy(PosixSignal.SIGHUP, interrupt);
        await run.RunAsync(users, interrupt.Token);
    }

    private static void RequireAllSwitched(MovedMailbox[] mailboxes)
    {
        var failed = Array.FindAll(mailboxes, static each => each.Problem is not null);
        if (failed.Length > 0)
        {
            throw new CommandException(
                ExitCode.Refused,
                Invariant($"The switch of {failed.Length} of {mailboxes.Length} users is incomplete, such as ")
                + $"{string.Join(", ", failed.Take(NamedMax).Select(static each => each.Mailbox))}. "
                + "Correct the cause and repeat the command; it skips the users who work here.");
        }
    }

    private async Task RunAsync(AdminClient client, ParseResult arguments, CancellationToken cancel)
    {
        var lateAfter = ReadSeconds(arguments, _lateAfter, min: 0);
        using var old = _sources.Open(client, arguments);
        var plan = await PlanAsync(client, old, arguments);
        var verifier = _checks.Open(client, old, arguments);
        var selected = await _selection.FindAsync(client, arguments, cancel);
        var moving = await FindMovingAsync(selected);
        var users = moving.ConvertAll(
            static user => (User: user, Moved: new MovedMailbox(user.Address) { State = user.Move! }));
        MovedMailbox[] mailboxes = [.. users.Select(static each => each.Moved)];
        var screen = new MoveScreen(_terminal, mailboxes, arguments.GetValue(_json), plan.Time);
        var parallel = _sources.ParallelOf(arguments, cancel).MaxDegreeOfParallelism;

        await RunUntilSignalAsync(new(plan, verifier, screen, parallel, lateAfter), users, cancel);

        Report(screen, mailboxes, arguments);
        RequireAllSwitched(mailboxes);
        var ofUsers = await verifier.CompareUsersAsync(_selection, arguments, selected, cancel);
        screen.Show("Users", ofUsers);
        if (ofUsers.Unexplained > 0 && !plan.LastPass.AcceptsDifferences)
        {
            throw new CommandException(
                ExitCode.Refused,
                "The selected users work here, but the old server has further users. "
                + "Import them, run \"move start\" for them, and repeat the command.");
        }
    }

    private async Task<SwitchPlan> PlanAsync(AdminClient client, OldServer old, ParseResult arguments)
    {
        var holdMax = ReadSeconds(arguments, _holdMax, min: 1);
        var file = _userFile.Open(arguments);
        if (file is null)
        {
            await _terminal.Error.WriteLineAsync(
                "Warning: without --users, a lock at the old server is not carried.", CancellationToken.None);
        }

        var time = TimeProvider.System;
        var logins = new SwitchedLogins(
            client, file, _target.ScramIterations(arguments), arguments.GetValue(_acceptPasswords), time);
        var lastPass = new MovePlan(
            Finishes: true, Mirrors: true, arguments.GetValue(_yes), IsDryRun: false,
            arguments.GetValue(_acceptDifferences))
        {
            ExpectsDeliveries = true,
        };
        return new(client, old.OpenPasses(), logins, lastPass, holdMax, time);
    }

    /// <summary>A user without a move may have been added here, and then has no mailbox at the old server.</summary>
    private async Task<List<UserView>> FindMovingAsync(List<UserView> selected)
    {
        if (!selected.Exists(static user => user.Move is MoveNames.Moving or MoveNames.Held or MoveNames.Finished))
        {
            throw new CommandException(ExitCode.Refused, "No selected user is moving. Run \"move start\" first.");
        }

        foreach (var user in selected.Where(static user => user.Move is null or MoveNames.Away))
        {
            await _terminal.Error.WriteLineAsync(
                $"Skipped {user.Address}: The user is not moving here.", CancellationToken.None);
        }

        return selected.FindAll(static user => user.Move is MoveNames.Moving or MoveNames.Held);
    }

    private void Report(MoveScreen screen, MovedMailbox[] mailboxes, ParseResult arguments)
    {
        if (arguments.GetValue(_json))
        {
            screen.Report();
            return;
        }

        var failed = mailboxes.Where(static each => each.Problem is not null)
            .Select(static each => new[] { each.Mailbox, each.State, Users.SourceFiles.Visible(each.Problem!) });
        _terminal.Table(["User", "State", "Problem"], [.. failed], "No switch has failed.");
        var switched = mailboxes.Count(static each => each.State == MoveNames.Finished);
        _terminal.Line(Invariant($"{switched:N0} of {mailboxes.Length:N0} moving users now work here."));
    }
}
