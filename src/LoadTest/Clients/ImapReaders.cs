using System.Globalization;
using MailCluster.LoadTest.Loops;
using MailCluster.LoadTest.Measuring;
using MailCluster.LoadTest.Scenarios;

namespace MailCluster.LoadTest.Clients;

/// <summary>
/// Simulates IMAP users. Each logs in, lists the inbox, reads the newest messages, and then sets flags, searches and
/// idles. Only messages of this run are moved. Every response is checked against earlier responses to this session and
/// to other sessions on the same mailbox.
/// </summary>
internal sealed class ImapReaders(RunContext run, ClientPlan plan, OperationMeter meter) : IClients
{
    private const long IdleNanoseconds = 300_000_000;

    private static readonly string[] Flags = ["\\Seen", "\\Flagged", "\\Answered", "$Forwarded"];

    private readonly Dictionary<int, ImapMailbox> _mailboxes = [];

    public void Start()
    {
    }

    public void Stop()
    {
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
        if (outcome.IsDone)
        {
            outcome = await client.LogInAsync(run.Users, user);
        }

        if (outcome.IsDone)
        {
            outcome = await UseAsync(client, user);
        }

        if (outcome.IsDone)
        {
            outcome = await client.AskAsync(Stage.Quit, "LOGOUT");
        }

        meter.End(outcome, run.Loop.Now - intended);

        run.Connections--;
    }

    private async ValueTask<Outcome> UseAsync(ImapClient client, int user)
    {
        if (!_mailboxes.TryGetValue(user, out var mailbox))
        {
            _mailboxes.Add(user, mailbox = new ImapMailbox());
        }

        var view = new ImapView(mailbox, run.Loop.Now, (response, why) => run.Contradict(
            $"{run.Users.AddressText(user)}: \"{response.TrimEnd()}\", but {why}"));
        var found = new Dictionary<uint, long>();
        client.Untagged = (response, literal) =>
        {
            view.Take(response, run.Loop.Now);
            if (response.StartsWith("SEARCH", StringComparison.Ordinal))
            {
                TakeFound(view, response);
            }
            else if (run.Message.TryFind(literal, out var message) && ImapView.UidOf(response) is { } fetched)
            {
                found[fetched] = message.Number;
            }
        };
        var outcome = await client.AskAsync(Stage.Select, "SELECT INBOX (CONDSTORE)");
        if (outcome.IsDone && view.Uids.Count > 0)
        {
            outcome = await client.AskAsync(Stage.Fetch, "UID FETCH 1:* (FLAGS)");
        }

        foreach (var uid in view.Uids.Where(static uid => uid > 0).TakeLast(plan.RetrieveMax).ToArray())
        {
            outcome = outcome.IsDone
                ? await client.AskAsync(Stage.Fetch, Text($"UID FETCH {uid} (BODY.PEEK[])")) : outcome;
        }

        for (var command = 0; outcome.IsDone && command < plan.Commands; command++)
        {
            outcome = await CommandAsync(client, view);
            if (outcome.IsDone && view.Uids.Contains(0u))
            {
                outcome = await client.AskAsync(Stage.Fetch, Text($"UID FETCH {view.Uids.Max() + 1}:* (FLAGS)"));
            }
        }

        return outcome.IsDone ? await MoveAsync(client, user, found) : outcome;
    }

    private ValueTask<Outcome> CommandAsync(ImapClient client, ImapView view)
    {
        var uid = view.Uids.Count == 0 ? 0 : view.Uids[run.Random.Next(view.Uids.Count)];
        return run.Random.Next(10) switch
        {
            < 5 when uid > 0 => client.AskAsync(Stage.Store, Text(
                $"UID STORE {uid} {(run.Random.Next(2) == 0 ? "+" : "-")}FLAGS ({Flags[run.Random.Next(Flags.Length)]})")),
            < 7 => client.AskAsync(Stage.Search, "UID SEARCH UNSEEN"),
            < 9 => client.AskAsync(Stage.Noop, "NOOP"),
            _ => client.IdleAsync(new Pause(run.Loop), IdleNanoseconds),
        };
    }

    /// <summary>
    /// Moves some messages to Archive. The ledger records them as deleted, since POP3 sees only INBOX.
    /// </summary>
    private async ValueTask<Outcome> MoveAsync(ImapClient client, int user, Dictionary<uint, long> found)
    {
        foreach (var (uid, number) in found)
        {
            if (run.Random.NextDouble() >= plan.Delete)
            {
                run.Ledger?.Seen(user, number);
                continue;
            }

            var session = run.Ledger?.Removing(user, [number]) ?? 0;
            var outcome = await client.AskAsync(Stage.Move, Text($"UID MOVE {uid} Archive"));
            if (!outcome.IsDone)
            {
                return outcome;
            }

            run.Ledger?.Removed(session);
        }

        return Outcome.Done;
    }

    private static void TakeFound(ImapView view, string response)
    {
        foreach (var word in response.Split(' ', StringSplitOptions.RemoveEmptyEntries).Skip(1))
        {
            if (uint.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out var uid))
            {
                view.Find(response, uid);
            }
        }
    }

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
