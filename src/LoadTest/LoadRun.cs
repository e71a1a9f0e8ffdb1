using System.Security.Cryptography;
using MailCluster.LoadTest.Chaos;
using MailCluster.LoadTest.Clients;
using MailCluster.LoadTest.Ledgers;
using MailCluster.LoadTest.Loops;
using MailCluster.LoadTest.Measuring;
using MailCluster.LoadTest.Scenarios;

namespace MailCluster.LoadTest;

/// <summary>Runs a scenario, from the preflight checks to the final ledger check.</summary>
public static class LoadRun
{
    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(1);

    /// <summary>If the token is cancelled, returns the results so far and skips the ledger check.</summary>
    public static async Task<LoadResult> RunAsync(LoadWishes wishes, CancellationToken cancellationToken)
    {
        var scenario = WithReadyFiles(wishes);
        wishes.Chaos.Check(wishes.ReadyFiles, scenario.Duration, wishes.Partition is not null);
        await Preflight.CheckAsync(scenario, wishes.AdminToken is not null, cancellationToken);
        using var watch = new ServerWatch(scenario.Targets, wishes.Groups);
        var run = Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(6));
        var users = new Population(scenario.Users, Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(16)));
        await MakeUsersAsync(wishes, scenario, users, cancellationToken);

        using var ledger = Ledger.Create(wishes.LedgerPath, Head(scenario, users, run));
        using var loop = new EventLoop(wishes.Time);
        var targets = new TargetSet(scenario.Targets);
        var events = new RunEvents(wishes.Time, wishes.Happened);
        var context = new RunContext(loop, scenario, targets, users, run) { Ledger = ledger, Events = events };
        loop.TurnEnded = ledger.Write;
        var seconds = new List<RunSecond>();
        var drive = new LoadDrive(context, scenario, wishes.Grace, second =>
        {
            seconds.Add(second);
            wishes.Second?.Invoke(second);
        });
        await DriveAsync(wishes, loop, drive, watch, targets, ledger, events, cancellationToken);
        var ended = wishes.Time.GetTimestamp();
        await Ignoring(watch.WaitUntilIdleAsync(wishes.Time, wishes.Settling, cancellationToken));

        var operations = drive.Totals.ToArray();
        var reasons = drive.Reasons.ToArray();
        var result = new LoadResult
        {
            Scenario = scenario,
            Run = run,
            LedgerPath = wishes.LedgerPath,
            Operations = operations,
            Reasons = reasons,
            Seconds = seconds,
            Happenings = events.Kept,
            Contradictions = [.. context.Contradictions],
            Bottlenecks = Bottleneck.Find(seconds, operations, reasons),
            ServerCpuSeconds = watch.CpuSeconds,
            Rest = wishes.Time.GetElapsedTime(ended),
        };
        if (!scenario.Checks || cancellationToken.IsCancellationRequested)
        {
            return result;
        }

        var checking = CheckAsync(wishes, targets.All[0].Target, cancellationToken);
        await Ignoring(checking);
        return checking.IsCompletedSuccessfully ? result with { Verdict = await checking } : result;
    }

    private static async Task DriveAsync(
        LoadWishes options, EventLoop loop, LoadDrive drive, ServerWatch watch, TargetSet targets, Ledger ledger,
        RunEvents events, CancellationToken cancellationToken)
    {
        using var beside = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var chaos = new ChaosDriver(
            options.Chaos, options.ReadyFiles, options.Restart, options.Partition, $"{options.LedgerPath}.node.log",
            options.Time);
        var turns = loop.Start("load");
        Task watching = Task.CompletedTask, hurting = Task.CompletedTask;
        try
        {
            await watch.ReadAsync(options.Time, beside.Token); // the baseline for measuring the run's CPU time
            events.Start();
            loop.Post(drive.Start);
            var health = new HealthChecks(loop, targets, options.Time);
            watching = Task.WhenAll(
                WatchAsync(options, loop, drive, watch, ledger, beside.Token),
                options.Scenario.FailsOver ? health.RunAsync(beside.Token) : Task.CompletedTask);
            hurting = chaos.RunAsync(
                events.Add, (node, target) => loop.Post(() => targets.Replace(node, target)), beside.Token);
            await using (cancellationToken.Register(() => loop.Post(drive.Stop)))
            {
                // A failure of the event loop or of fault injection ends the run at once. The run continues if fault
                // injection simply finishes.
                await Task.WhenAny(drive.Ended, turns, FailureOf(hurting, drive.Ended));
            }
        }
        finally
        {
            await beside.CancelAsync();
            loop.Stop();
            await turns;
            ledger.Finish();
        }

        await Ignoring(watching);
        await Ignoring(hurting);
        await drive.Ended;
    }

    /// <summary>Completes when the first task fails or the second task completes.</summary>
    private static async Task FailureOf(Task task, Task otherwise)
    {
        await Task.WhenAny(task, otherwise);
        if (!task.IsFaulted)
        {
            await otherwise;
        }
    }

    /// <summary>Awaits a task and ignores its cancellation. Other exceptions propagate.</summary>
    private static async Task Ignoring(Task task)
    {
        try
        {
            await task;
        }
        catch (OperationCanceledException)
        {
            // Cancellation is expected here.
        }
    }

    /// <summary>Once a second, syncs the ledger to disk and samples the servers' CPU and memory usage.</summary>
    private static async Task WatchAsync(
        LoadWishes options, EventLoop loop, LoadDrive drive, ServerWatch watch, Ledger ledger,
        CancellationToken cancellationToken)
    {
        using var timer = new PeriodicTimer(Tick, options.Time);
        while (await timer.WaitForNextTickAsync(cancellationToken))
        {
            ledger.FlushToDisk();
            var (cores, memory) = await watch.ReadAsync(options.Time, cancellationToken);
            loop.Post(() => drive.SetServer(cores, memory));
        }
    }

    private static Task<LedgerVerdict> CheckAsync(
        LoadWishes options, Target target, CancellationToken cancellationToken)
    {
        var looks = new CheckWishes
        {
            Pop3 = target.Pop3,
            Pop3s = target.Pop3s,
            Admin = target.Admin,
            AdminToken = options.AdminToken,
            Time = options.Time,
        };
        return LedgerCheck.SettleAsync(options.LedgerPath, looks, options.Settling, cancellationToken);
    }

    private static async Task MakeUsersAsync(
        LoadWishes options, Scenario scenario, Population users, CancellationToken cancellationToken)
    {
        if (!scenario.Users.Makes)
        {
            return;
        }

        var admin = scenario.Targets.First(target => target.Admin is not null).Admin!;
        using var api = new AdminApi(admin, options.AdminToken);
        var tenths = 0;
        await api.MakeAsync(users, made =>
        {
            if (made * 10L / users.Count > Volatile.Read(ref tenths))
            {
                Volatile.Write(ref tenths, (int)(made * 10L / users.Count));
                if (users.Count >= 1000)
                {
                    options.Happened?.Invoke(FormattableString.Invariant($"{made:N0} of {users.Count:N0} users added"));
                }
            }
        }, cancellationToken);
        options.Happened?.Invoke(FormattableString.Invariant($"{users.Count:N0} users are ready"));
    }

    private static Scenario WithReadyFiles(LoadWishes options) => options.ReadyFiles.Count == 0
        ? options.Scenario
        : options.Scenario with { Targets = [.. options.ReadyFiles.Select(file => ReadyFile.Read(file).Target)] };

    private static LedgerHead Head(Scenario scenario, Population users, string run)
    {
        var target = scenario.Targets[0];
        return new LedgerHead
        {
            Run = run,
            Scenario = scenario.Name,
            Users = users.Count,
            Tenants = scenario.Users.Tenants,
            Name = scenario.Users.Name,
            Domain = scenario.Users.Domain,
            Password = scenario.Users.Password,
            Secret = users.Secret,
            Proxied = scenario.Sources.Proxied > 0,
            Pop3 = target.Pop3?.ToString(),
            Pop3s = target.Pop3s?.ToString(),
            Admin = target.Admin?.ToString(),
        };
    }
}
