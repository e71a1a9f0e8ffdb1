using MailCluster.LoadTest.Measuring;
using MailCluster.LoadTest.Scenarios;

namespace MailCluster.LoadTest.Clients;

/// <summary>
/// Simulates POP3 users. Each logs in, retrieves the newest messages, marks some as deleted, and then sends QUIT or
/// drops the connection. Only messages of this run are deleted.
/// </summary>
internal sealed class Pollers(RunContext run, ClientPlan plan, OperationMeter meter) : IClients
{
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
        if (outcome.IsDone)
        {
            outcome = await client.LogInAsync(run.Users, user);
        }

        if (outcome.IsDone)
        {
            outcome = await client.StatAsync();
        }

        if (outcome.IsDone)
        {
            outcome = await ReadAsync(client, user);
        }

        meter.End(outcome, run.Loop.Now - intended);

        run.Connections--;
    }

    private async ValueTask<Outcome> ReadAsync(Pop3Client client, int user)
    {
        List<long>? marked = null;
        var abandons = plan.Abandon > 0 && run.Random.NextDouble() < plan.Abandon;
        var last = Math.Max(1, client.Messages - plan.RetrieveMax + 1);
        for (var number = client.Messages; number >= last; number--)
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

            if (!run.Message.TryFind(client.Message, out var found))
            {
                continue;
            }

            if (run.Random.NextDouble() >= plan.Delete)
            {
                run.Ledger?.Seen(user, found.Number);
                continue;
            }

            outcome = await client.MarkAsync(number);
            if (!outcome.IsDone)
            {
                return outcome;
            }

            if (abandons)
            {
                run.Ledger?.Seen(user, found.Number); // DELE without QUIT deletes nothing (RFC 1939 §6)
            }
            else
            {
                (marked ??= []).Add(found.Number);
            }
        }

        if (abandons)
        {
            client.Connection.Abort();
            return Outcome.Done;
        }

        var session = marked is null ? 0
            : run.Ledger?.Removing(user, System.Runtime.InteropServices.CollectionsMarshal.AsSpan(marked)) ?? 0;
        var quit = await client.QuitAsync();
        if (session != 0 && quit.IsDone)
        {
            run.Ledger!.Removed(session);
        }

        return quit;
    }
}
