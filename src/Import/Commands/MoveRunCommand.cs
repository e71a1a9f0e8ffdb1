using System.CommandLine;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.Moves;
using MailCluster.Import.Moves;
using MailCluster.Import.Passes;
using static System.FormattableString;

namespace MailCluster.Import.Commands;

/// <summary>The command "move run", which imports the mail of many users and compares the result.</summary>
internal sealed class MoveRunCommand(Terminal terminal, AdminTarget target)
{
    private readonly Option<bool> _mirror = new("--mirror")
    {
        Description = "Also deletes what was deleted at the source. With --cluster, the last pass always does",
    };

    private readonly Option<bool> _yes = new("--yes") { Description = "Lets --mirror delete large parts of mailboxes" };

    private readonly Option<bool> _dryRun = new("--dry-run")
    {
        Description = "Counts the changes of a pass, without making any in the mailboxes",
    };

    private readonly Option<bool> _finish = new("--finish")
    {
        Description = "Runs the last pass, and finishes the move of each mailbox that equals its source",
    };

    private readonly Option<bool> _accept = new("--accept-differences")
    {
        Description = "Lets --finish open mailboxes that differ from their source. The differences are still listed",
    };

    private readonly Option<bool> _late = new("--late")
    {
        Description = "Includes finished users, to fetch mail that has reached the old server late. Deletes nothing",
    };

    public static Command Make(Terminal terminal, AdminTarget target) => new MoveRunCommand(terminal, target).Create();

    private Command Create()
    {
        var command = new Command("run", "Imports the mail of many users, and compares each folder with its source")
        {
            _mirror, _yes, _dryRun, _finish, _accept, _late,
        };
        var (sources, checks) = (new MoveSourceOptions(terminal, command), new VerificationOptions(command));
        var (selection, json) = (new MoveSelection(command), JsonOption.ForArray(terminal));
        command.Add(json);
        command.SetExamples(
            "move run --tenant 'Example Ltd' --maildir /var/vmail/%d/%n/Maildir",
            "move run example.test --imap old.example.test --login '%u*admin' --password-file master --mirror",
            "move run example.test --imap outlook.office365.com --oauth-file microsoft.json");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var plan = PlanOf(arguments);
            using var old = sources.Open(client, arguments);
            var source = old.OpenPasses();
            var verifier = checks.Open(client, old, arguments);
            await source.PrepareAsync(plan.Finishes, plan.IsDryRun, cancellationToken);
            var users = await selection.FindAsync(client, arguments, cancellationToken);
            MovedMailbox[] mailboxes =
            [
                .. users.Where(user => user.Move != MoveNames.Finished || arguments.GetValue(_late))
                    .Select(static user => new MovedMailbox(user.Address) { State = user.Move ?? MoveNames.None }),
            ];
            var screen = new MoveScreen(terminal, mailboxes, arguments.GetValue(json), TimeProvider.System);
            var parallel = sources.ParallelOf(arguments, cancellationToken);
            var shared = SourceClaims.FindShared(mailboxes.Select(one => (one.Mailbox, source.PlaceOf(one.Mailbox))));
            await Parallel.ForEachAsync(mailboxes, parallel, async (mailbox, cancel) =>
            {
                mailbox.Problem = shared.GetValueOrDefault(mailbox.Mailbox);
                if (mailbox.Problem is null)
                {
                    await new MailboxMove(
                        client, source, verifier.Of(mailbox.Mailbox), plan, mailbox, () => screen.Progress(mailbox),
                        TimeProvider.System).RunAsync(cancel);
                }

                screen.Done(mailbox);
            });
            screen.Report();
            var uncarried = plan.Finishes ? await source.CompleteAsync() : [];
            var ofUsers = !plan.Finishes ? new([])
                : await verifier.CompareUsersAsync(selection, arguments, users, cancellationToken);
            screen.Show("Users", ofUsers);
            var isStrict = !plan.AcceptsDifferences;
            Conclude(mailboxes, isStrict && uncarried.Count > 0, isStrict && ofUsers.Unexplained > 0);
        });
    }

    private static void Conclude(MovedMailbox[] mailboxes, bool hasUncarried, bool usersDiffer)
    {
        if (Array.FindAll(mailboxes, static each => each.Problem is not null) is [_, ..] failed)
        {
            throw new CommandException(
                ExitCode.Refused,
                Invariant($"{failed.Length} of {mailboxes.Length} mailboxes are incomplete, such as ")
                + $"{string.Join(", ", failed.Take(10).Select(static each => each.Mailbox))}. "
                + "Correct the cause and repeat the command; it resumes where it stopped.");
        }

        if (hasUncarried)
        {
            throw new CommandException(
                ExitCode.Refused,
                "Some changes of the old cluster were not carried; see the warnings. Correct the cause and repeat.");
        }

        if (usersDiffer)
        {
            throw new CommandException(
                ExitCode.Refused,
                "The selected mailboxes have moved, but the users or their domains differ from the source. "
                + "Correct that and repeat the command, or add --accept-differences.");
        }
    }

    private MovePlan PlanOf(ParseResult arguments)
    {
        var plan = new MovePlan(
            arguments.GetValue(_finish), arguments.GetValue(_mirror), arguments.GetValue(_yes),
            arguments.GetValue(_dryRun), arguments.GetValue(_accept));
        return plan switch
        {
            { IsDryRun: true, Finishes: true } =>
                throw new CommandException(ExitCode.Usage, "Give either --dry-run or --finish."),
            { AcceptsDifferences: true, Finishes: false } =>
                throw new CommandException(ExitCode.Usage, "--accept-differences is used only with --finish."),
            _ => plan,
        };
    }
}
