using MailCluster.LoadTest.Measuring;
using MailCluster.LoadTest.Scenarios;

namespace MailCluster.LoadTest.Clients;

/// <summary>SMTP senders that open a new connection for each message, as most remote servers do.</summary>
internal sealed class EachSenders(RunContext run, ClientPlan plan, OperationMeter meter) : IClients
{
    private readonly SizeDistribution _sizes = plan.Sizes is { } own ? new SizeDistribution(own) : run.Sizes;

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
            run.Track(SendAsync(intended));
        }
    }

    private async Task SendAsync(long intended)
    {
        using var client = new SmtpClient(run, plan, _sizes, meter.Commands);
        var outcome = await client.OpenAsync();
        if (outcome.IsDone)
        {
            client.WriteEnvelope();
            await client.Connection.FlushAsync();
            outcome = await client.ReadEnvelopeAsync(meter);
        }

        if (outcome.IsDone)
        {
            await client.WriteMessageAsync();
            await client.Connection.FlushAsync();
            outcome = await client.ReadVerdictAsync(client.Take());
        }

        meter.End(outcome, run.Loop.Now - intended, client.Size);

        if (client.IsOpen)
        {
            await client.QuitAsync();
        }
    }
}
