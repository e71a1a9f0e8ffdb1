using MailCluster.LoadTest.Loops;
using MailCluster.LoadTest.Measuring;
using MailCluster.LoadTest.Scenarios;

namespace MailCluster.LoadTest.Clients;

/// <summary>
/// Simulates mail clients that wait in IMAP IDLE and reconnect when their session ends. An operation lasts from the
/// loss of a session until the client is in IDLE again, so the open operations are the clients without a session.
/// </summary>
internal sealed class PushClients(RunContext run, ClientPlan plan, OperationMeter meter) : IClients
{
    /// <summary>The first logins are limited, so that the start of a run is not a storm. Reconnects are not.</summary>
    private const int FirstLoginsAtOnce = 32;

    /// <summary>The bounds of the backoff, in nanoseconds. A client waits for a random part of it.</summary>
    private const long BackoffMin = 1_000_000_000, BackoffMax = 8_000_000_000;

    /// <summary>A loss of a smaller share of the sessions is not reported as an event.</summary>
    private const double ReportedShareMin = 0.01;

    private readonly HashSet<Connection> _connections = [];
    private readonly HashSet<Pause> _pauses = [];
    private int _started;
    private int _lost;
    private long _incompleteSince;
    private bool _wasComplete;

    public void Start()
    {
        _incompleteSince = run.Loop.Now;
        for (var index = 0; index < plan.Count; index++)
        {
            meter.Arrive();
            meter.Begin();
        }

        for (var index = 0; index < FirstLoginsAtOnce; index++)
        {
            StartNext();
        }
    }

    public void Arrive(long intended)
    {
    }

    public void Stop()
    {
        if (meter.InFlight > 0)
        {
            Report($"{meter.InFlight:N0} of {plan.Count:N0} sessions were not in IDLE at the end");
        }

        foreach (var connection in _connections.ToArray())
        {
            connection.Abort();
        }

        foreach (var pause in _pauses.ToArray())
        {
            pause.Cancel();
        }
    }

    private void StartNext()
    {
        if (_started < plan.Count)
        {
            run.Track(StayAsync(run.Users.InTurn(_started++, plan.Tenant)));
        }
    }

    private async Task StayAsync(int user)
    {
        var since = run.Loop.Now;
        var backoff = BackoffMin;
        var isFirst = true;
        while (!run.IsStopping)
        {
            var client = new ImapClient(run.Loop, meter.Commands);
            _connections.Add(client.Connection);
            run.Connections++;
            var outcome = await EnterAsync(client, user);
            var hasEntered = outcome.IsDone;
            if (hasEntered)
            {
                CountEntry(since);
                if (isFirst)
                {
                    isFirst = false;
                    StartNext();
                }

                outcome = await client.StayIdleAsync(plan.Idle.Ticks * 100);
                (since, backoff) = (run.Loop.Now, BackoffMin);
            }

            run.Connections--;
            _connections.Remove(client.Connection);
            client.Dispose();
            if (run.IsStopping)
            {
                return;
            }

            meter.Note(outcome);
            if (hasEntered)
            {
                CountLoss();
            }

            var pause = new Pause(run.Loop);
            _pauses.Add(pause);
            await pause.For(run.Random.NextInt64(backoff));
            _pauses.Remove(pause);
            backoff = Math.Min(2 * backoff, BackoffMax);
        }
    }

    private async ValueTask<Outcome> EnterAsync(ImapClient client, int user)
    {
        var outcome = await client.OpenAsync(run.Targets.Next(), run.Sources, run.DrawTls(plan));
        outcome = outcome.IsDone ? await client.LogInAsync(run.Users, user) : outcome;
        outcome = outcome.IsDone ? await client.AskAsync(Stage.Select, "SELECT INBOX") : outcome;
        return outcome.IsDone ? await client.BeginIdleAsync() : outcome;
    }

    private void CountLoss()
    {
        if (meter.InFlight == 0)
        {
            (_incompleteSince, _lost) = (run.Loop.Now, 0);
        }

        _lost++;
        meter.Arrive();
        meter.Begin();
    }

    private void CountEntry(long since)
    {
        meter.Done(run.Loop.Now - since, 0);
        if (meter.InFlight > 0)
        {
            return;
        }

        var seconds = (run.Loop.Now - _incompleteSince) / 1e9;
        if (!_wasComplete)
        {
            _wasComplete = true;
            Report($"all {plan.Count:N0} sessions are in IDLE after {seconds:0.0} s");
        }
        else if (_lost >= plan.Count * ReportedShareMin)
        {
            Report($"{_lost:N0} of {plan.Count:N0} sessions ended, and all were back after {seconds:0.0} s");
        }
    }

    private void Report(FormattableString text) => run.Events.Add($"{plan.Name}: {FormattableString.Invariant(text)}");
}
