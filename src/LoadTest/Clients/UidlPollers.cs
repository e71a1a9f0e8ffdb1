using System.Globalization;
using System.Text;
using MailCluster.LoadTest.Measuring;
using MailCluster.LoadTest.Scenarios;

namespace MailCluster.LoadTest.Clients;

/// <summary>Simulates POP3 users who leave their mail on the server, and find new messages with UIDL.</summary>
internal sealed class UidlPollers(RunContext run, ClientPlan plan, OperationMeter meter) : IClients
{
    /// <summary>The unique id of the newest message that each user has retrieved.</summary>
    private readonly string?[] _newest = new string?[run.Users.Count];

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
            run.Track(PollAsync(intended));
        }
    }

    private async Task PollAsync(long intended)
    {
        run.Connections++;
        using var client = new Pop3Client(run.Loop, meter.Commands);
        var user = run.Users.Draw(run.Random, plan.Tenant);
        var outcome = await client.OpenAsync(run.Targets.Next(), run.Sources, run.DrawTls(plan));
        outcome = outcome.IsDone ? await client.LogInAsync(run.Users, user) : outcome;
        outcome = outcome.IsDone ? await client.ListIdsAsync() : outcome;
        outcome = outcome.IsDone ? await RetrieveNewAsync(client, user) : outcome;
        outcome = outcome.IsDone ? await client.QuitAsync() : outcome;
        meter.End(outcome, run.Loop.Now - intended);
        run.Connections--;
    }

    private async ValueTask<Outcome> RetrieveNewAsync(Pop3Client client, int user)
    {
        var listing = Parse(Encoding.Latin1.GetString(client.Message)).ToList();
        var known = listing.FindLastIndex(entry => entry.Id == _newest[user]) + 1;
        foreach (var (number, id) in listing.Skip(known).TakeLast(plan.RetrieveMax))
        {
            client.WriteRetrieve(number);
            await client.Connection.FlushAsync();
            var outcome = await client.ReadMessageAsync();
            if (outcome.Code == -1)
            {
                meter.Note(outcome); // another session has deleted the message
                continue;
            }

            if (!outcome.IsDone)
            {
                return outcome;
            }

            _newest[user] = id;
            if (run.Message.TryFind(client.Message, out var found))
            {
                run.Ledger?.Seen(user, found.Number);
            }
        }

        return Outcome.Done;
    }

    private static IEnumerable<(int Number, string Id)> Parse(string listing)
    {
        foreach (var line in listing.Split("\r\n"))
        {
            if (line.Split(' ') is [var first, var id]
                && int.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
            {
                yield return (number, id);
            }
        }
    }
}
