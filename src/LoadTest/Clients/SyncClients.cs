using System.Globalization;
using MailCluster.LoadTest.Loops;
using MailCluster.LoadTest.Measuring;
using MailCluster.LoadTest.Scenarios;

namespace MailCluster.LoadTest.Clients;

/// <summary>
/// Simulates phones that synchronize by IMAP. Each compares the flags, downloads the messages that are new to it, marks
/// those of this run as read, and waits in IDLE. The operation ends before that wait.
/// </summary>
internal sealed class SyncClients(RunContext run, ClientPlan plan, OperationMeter meter) : IClients
{
    private readonly uint[] _lastUids = new uint[run.Users.Count];
    private readonly HashSet<Pause> _idling = [];

    public void Start()
    {
    }

    public void Stop()
    {
        foreach (var pause in _idling.ToArray())
        {
            pause.Cancel();
        }
    }

    public void Arrive(long intended)
    {
        if (meter.TryBegin(plan.InFlightMax))
        {
            run.Track(VisitAsync(intended));
        }
    }

    private async Task VisitAsync(long intended)
    {
        run.Connections++;
        using var client = new ImapClient(run.Loop, meter.Commands);
        var user = run.Users.Draw(run.Random, plan.Tenant);
        var outcome = await client.OpenAsync(run.Targets.Next(), run.Sources, run.DrawTls(plan));
        outcome = outcome.IsDone ? await client.LogInAsync(run.Users, user) : outcome;
        outcome = outcome.IsDone ? await client.AskAsync(Stage.List, "LIST \"\" *") : outcome;
        outcome = outcome.IsDone ? await client.AskAsync(Stage.Select, "SELECT INBOX") : outcome;
        outcome = outcome.IsDone ? await SynchronizeAsync(client, user) : outcome;
        meter.End(outcome, run.Loop.Now - intended);
        if (outcome.IsDone && await IdleAndLogOutAsync(client) is { IsDone: false } end)
        {
            meter.Note(end);
        }

        run.Connections--;
    }

    private async ValueTask<Outcome> SynchronizeAsync(ImapClient client, int user)
    {
        SortedSet<uint> unknown = [], ofRun = [];
        client.Untagged = (response, _) =>
        {
            if (ImapView.UidOf(response) is { } uid && uid > _lastUids[user])
            {
                unknown.Add(uid);
            }
        };
        var outcome = await client.AskAsync(Stage.Fetch, "UID FETCH 1:* (FLAGS)");
        var wanted = SetOf(unknown.TakeLast(plan.RetrieveMax));
        if (!outcome.IsDone || wanted.Length == 0)
        {
            return outcome;
        }

        client.Untagged = (response, literal) =>
        {
            if (run.Message.TryFind(literal, out var message) && ImapView.UidOf(response) is { } uid)
            {
                ofRun.Add(uid);
                run.Ledger?.Seen(user, message.Number);
            }
        };
        outcome = await client.AskAsync(Stage.Fetch, $"UID FETCH {wanted} (RFC822.SIZE ENVELOPE BODYSTRUCTURE)");
        outcome = outcome.IsDone ? await client.AskAsync(Stage.Fetch, $"UID FETCH {wanted} (BODY.PEEK[])") : outcome;
        if (!outcome.IsDone)
        {
            return outcome;
        }

        _lastUids[user] = unknown.Max;
        return ofRun.Count == 0
            ? outcome
            : await client.AskAsync(Stage.Store, $"UID STORE {SetOf(ofRun)} +FLAGS.SILENT (\\Seen)");
    }

    private async ValueTask<Outcome> IdleAndLogOutAsync(ImapClient client)
    {
        var outcome = await client.BeginIdleAsync();
        if (outcome.IsDone && !run.IsStopping)
        {
            var pause = new Pause(run.Loop);
            _idling.Add(pause);
            await pause.For(plan.Idle.Ticks * 100);
            _idling.Remove(pause);
        }

        outcome = outcome.IsDone ? await client.EndIdleAsync() : outcome;
        return outcome.IsDone ? await client.AskAsync(Stage.Quit, "LOGOUT") : outcome;
    }

    private static string SetOf(IEnumerable<uint> uids) =>
        string.Join(',', uids.Select(static uid => uid.ToString(CultureInfo.InvariantCulture)));
}
