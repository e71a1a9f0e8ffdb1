using System.CommandLine;
using System.Globalization;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Mailboxes.ColdMail;
using MailCluster.Admin.Operations;
using static System.FormattableString;

namespace MailCluster.Admin.Mailboxes.ObjectStorage;

/// <summary>The subcommands of "store" that call a running node: status, move, audit and claim.</summary>
internal sealed class BodyCommands(Terminal terminal)
{
    /// <summary>How often a step is tried while the node or the store is unavailable.</summary>
    private const int AttemptsMax = 4;

    private const int ProgressSteps = 1000;

    /// <summary>A step ends only after its last body, which can be very large.</summary>
    private static readonly TimeSpan StepTimeout = TimeSpan.FromHours(1);

    private readonly AdminTarget _target = new();
    private readonly Option<bool> _json = new("--json") { Description = "Prints the result as JSON, without progress" };

    private readonly Option<string?> _rate = new("--rate")
    {
        Description = "The most mail to handle per second, such as 5M or 1G. Default: 20M",
    };

    private readonly Option<bool> _restart = new("--restart")
    {
        Description = "Starts from the first body, instead of continuing an interrupted run",
    };

    /// <summary>Each command gets the options of the target itself, because "accept-restore" has its own.</summary>
    public void AddTo(Command store)
    {
        foreach (var command in (Command[])[Status(), Move(), Audit(), Claim()])
        {
            command.Add(_json);
            _target.AddTo(command);
            store.Add(command);
        }
    }

    private static string Totals(StoreStepView all) =>
        Invariant($"{all.Bodies:N0} bodies ({all.Bytes / (1024.0 * 1024):N1} MiB of mail)");

    private Command Status()
    {
        var command = new Command("status", "Shows where bodies are stored, and whether the object store works");
        command.SetExamples("store status");
        return _target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            Show(arguments, await client.GetAsync("store", BodyJson.Default.StoreView, cancellationToken));
        });
    }

    private Command Move()
    {
        var to = new Option<string>("--to") { Description = "Where large bodies go", Required = true }
            .AcceptOnlyFromAmong(BodyOperations.ToObjects, BodyOperations.ToDatabase);
        var command = new Command(
            "move",
            "Moves stored mail to the object store or back, and applies Store.SealBodies to it, while the nodes run. "
            + "Run it again to continue after an interruption.")
        {
            to, _rate, _restart,
        };
        command.SetExamples("store move --to objects --rate 50M", "store move --to database");
        command.SetAction(async (arguments, cancellationToken) =>
        {
            var all = await RunAsync(
                arguments, "Moving", new UrlQuery("store/move").Add("to", arguments.GetValue(to)), cancellationToken);
            Report(arguments, all, $"Moved {Totals(all)}.");
            if (all.Findings.Count > 0)
            {
                throw new CommandException(
                    ExitCode.Refused, Invariant($"{all.Findings.Count:N0} bodies cannot be read and were not moved."));
            }

            if (all.StillPacked > 0)
            {
                throw new CommandException(
                    ExitCode.Refused,
                    Invariant($"{all.StillPacked:N0} bodies are still in packs, so the object store is still needed. ")
                    + "Set Store.Objects.ReadOnly on all nodes, and run the command again.");
            }
        });
        return command;
    }

    private Command Audit()
    {
        var quick = new Option<bool>("--quick") { Description = "Compares the sizes of objects without reading them" };
        var delete = new Option<bool>("--delete-orphans")
        {
            Description = "Has orphaned objects deleted after Store.Objects.BackupRetention",
        };
        var repair = new Option<bool>("--repair")
        {
            Description = "Repairs unreadable messages from their earlier places in the bucket",
        };
        var confirm = new Option<bool>("--confirm-losses")
        {
            Description = "Repairs like --repair, and records the rest as lost, so that clients get notices instead",
        };
        var command = new Command(
            "audit", "Finds missing, damaged and orphaned objects. The exit status is 1 if mail is missing or damaged.")
        {
            quick, delete, repair, confirm, _rate, _restart,
        };
        command.SetExamples("store audit", "store audit --quick --delete-orphans", "store audit --repair");
        command.SetAction(async (arguments, cancellationToken) =>
        {
            var query = new UrlQuery("store/audit").Add("quick", arguments.GetValue(quick) ? "true" : null)
                .Add("deleteOrphans", arguments.GetValue(delete) ? "true" : null)
                .Add("repair", arguments.GetValue(repair) ? "true" : null)
                .Add("confirmLosses", arguments.GetValue(confirm) ? "true" : null);
            ReportAudit(arguments, await RunAsync(arguments, "Checking", query, cancellationToken));
        });
        return command;
    }

    private void ReportAudit(ParseResult arguments, StoreStepView all)
    {
        var missing = Count("missing");
        var damaged = Count("damaged");
        var repaired = Count("repaired");
        var summary = Invariant($"Intact: {all.Bodies:N0}. Missing: {missing:N0}. Damaged: {damaged:N0}. ")
            + Invariant($"Orphaned: {Count("orphaned"):N0}.");
        Report(arguments, all, repaired == 0 ? summary : Invariant($"{summary} Repaired: {repaired:N0}."));
        if (missing + damaged == 0)
        {
            return;
        }

        var advice = "Some mail cannot be read. Put its objects back from a copy of the bucket.";
        var suspected = all.Findings.Count(static finding => finding.Status == "suspected");
        if (suspected > 0)
        {
            advice += Invariant($" Clients get temporary errors for {suspected:N0} of these messages. ")
                + "Those count as lost after 24 hours, or at once with --confirm-losses.";
        }

        throw new CommandException(ExitCode.Refused, advice);

        int Count(string kind) => all.Findings.Count(finding => finding.Kind == kind);
    }

    private Command Claim()
    {
        var force = new Option<bool>("--force") { Description = "Also takes a bucket that was in use just now" };
        var command = new Command(
            "claim", "Lets a restored or moved database write and delete objects. Never run it in a trial restore.")
        {
            force,
        };
        command.SetExamples("store claim");
        return _target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var path = new UrlQuery("store/claim").Add("force", arguments.GetValue(force) ? "true" : null).ToString();
            Show(arguments, await client.PostAsync(path, BodyJson.Default.StoreView, cancellationToken));
        });
    }

    private void Show(ParseResult arguments, StoreView store)
    {
        if (arguments.GetValue(_json))
        {
            terminal.Json(store, BodyJson.Default.StoreView);
            return;
        }

        terminal.Table(["", ""], [
            ["Object store", store.Location ?? "none"],
            ["State", store.Problem ?? (store.Location is null ? "-" : store.Writable ? "in use" : "read-only")],
            ["Bodies in the database", store.SealsBodies ? "sealed" : "plain"],
            ["Waiting to be moved", Invariant($"{store.Unmoved}")],
            ["Kept for backups", Invariant($"{store.AwaitingDeletion}")],
            .. PackText.Rows(store.Packing),
        ], "");
        if (store.Suspected + store.Lost > 0)
        {
            terminal.Line(
                Invariant($"Warning: {store.Suspected + store.Lost:N0} bodies cannot be read, and {store.Lost:N0} of ")
                + "them count as lost. \"mailcluster store audit\" lists them.");
        }

        if (store.Outdated is { } outdated)
        {
            terminal.Line($"Warning: {outdated}");
        }

        if (store.Advice is { } advice)
        {
            terminal.Line($"Warning: {advice}");
        }
    }

    private void Report(ParseResult arguments, StoreStepView all, string summary)
    {
        if (arguments.GetValue(_json))
        {
            terminal.Json(all, BodyJson.Default.StoreStepView);
            return;
        }

        if (all.Findings.Count > 0)
        {
            terminal.Table(
                ["Finding", "Message", "Mailboxes", "Object", "Details"],
                [
                    .. all.Findings.Select(static finding => new[]
                    {
                        finding.Kind, finding.Message ?? "", string.Join(' ', finding.Mailboxes), finding.Name ?? "",
                        finding.Problem,
                    }),
                ],
                "", "Details");
        }

        terminal.Line(all.Resumed ? $"{summary} This includes an interrupted run; --restart starts anew." : summary);
    }

    /// <summary>Requests one step after another, and returns their sum.</summary>
    private async Task<StoreStepView> RunAsync(
        ParseResult arguments, string description, UrlQuery query, CancellationToken cancellationToken)
    {
        if (arguments.GetValue(_rate) is { } text)
        {
            _ = LimitText.TryStorage(text, out var rate) && rate >= BodyOperations.RateMin
                ? query.Add("rate", rate.Value.ToString(CultureInfo.InvariantCulture))
                : throw new CommandException(
                    ExitCode.Usage, $"--rate takes a size of at least 64K, such as 20M, not \"{text}\".");
        }

        _ = query.Add("resume", arguments.GetValue(_restart) ? null : "true");
        using var client = _target.Connect(arguments);
        return await ProgressDisplay.RunAsync(terminal, description, arguments.GetValue(_json), async progress =>
        {
            var (after, bodies, bytes, findings) = ((string?)null, 0L, 0L, new List<StoreFindingView>());
            var isResumed = false;
            var stillPacked = 0L;
            do
            {
                var step = await StepAsync(client, query.With("after", after), after is not null, cancellationToken);
                (after, bodies, bytes) = (step.Next, bodies + step.Bodies, bytes + step.Bytes);
                isResumed |= step.Resumed;
                stillPacked = step.StillPacked;
                findings.AddRange(step.Findings);
                progress((long)(step.Progress * ProgressSteps), ProgressSteps);
            }
            while (after is not null);
            return new StoreStepView(null, 1, bodies, bytes, findings, isResumed, stillPacked);
        });
    }

    /// <param name="retries">A long run should survive a short failure, but a wrong setup should fail at once.</param>
    private static async Task<StoreStepView> StepAsync(
        AdminClient client, UrlQuery query, bool retries, CancellationToken cancellationToken)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return await client.PostAsync(
                    query.ToString(), new ByteArrayContent([]), StepTimeout, BodyJson.Default.StoreStepView,
                    cancellationToken);
            }
            catch (CommandException failure) when (failure.MayPass && retries)
            {
                if (attempt == AttemptsMax)
                {
                    throw new CommandException(
                        failure.Code, $"{failure.Message} No mail was harmed. Run the command again later.");
                }

                await Task.Delay(TimeSpan.FromSeconds(attempt), TimeProvider.System, cancellationToken);
            }
        }
    }
}
