using MailCluster.LoadTest.Loops;
using MailCluster.LoadTest.Measuring;
using MailCluster.LoadTest.Scenarios;

namespace MailCluster.LoadTest.Clients;

/// <summary>
/// SMTP senders with persistent connections, like a relay or a bulk sender. Each message waits for a free connection,
/// and that wait counts towards its latency.
/// </summary>
internal sealed class KeptSenders(RunContext run, ClientPlan plan, OperationMeter meter) : IClients
{
    private readonly SizeDistribution _sizes = plan.Sizes is { } own ? new SizeDistribution(own) : run.Sizes;
    private readonly Queue<long> _arrived = new();
    private readonly Stack<Signal> _idle = new();

    public void Start()
    {
        for (var index = 0; index < plan.Count; index++)
        {
            run.Track(ServeAsync());
        }
    }

    public void Arrive(long intended)
    {
        if (!meter.TryBegin(plan.InFlightMax))
        {
            return;
        }

        _arrived.Enqueue(intended);
        if (_idle.TryPop(out var signal))
        {
            signal.Give();
        }
    }

    /// <summary>Closes the idle connections. Messages that are already queued are still sent.</summary>
    public void Stop()
    {
        while (_idle.TryPop(out var signal))
        {
            signal.Give();
        }
    }

    private async Task ServeAsync()
    {
        var signal = new Signal();
        SmtpClient? client = null;
        while (true)
        {
            if (!_arrived.TryDequeue(out var intended))
            {
                if (run.IsStopping)
                {
                    break;
                }

                _idle.Push(signal);
                await signal;
                continue;
            }

            if (client is not { IsOpen: true })
            {
                client?.Dispose();
                client = new SmtpClient(run, plan, _sizes, meter.Commands);
                var opened = await client.OpenAsync();
                if (!opened.IsDone)
                {
                    meter.Fail(opened, run.Loop.Now - intended);
                    client.Dispose();
                    client = null;
                    continue;
                }
            }

            await SendAsync(client, intended);
        }

        if (client is not null)
        {
            if (client.IsOpen)
            {
                await client.QuitAsync();
            }

            client.Dispose();
        }
    }

    /// <summary>
    /// Sends one message, then any that were queued meanwhile. With pipelining, each envelope is sent together with the
    /// previous body.
    /// </summary>
    private async ValueTask SendAsync(SmtpClient client, long intended)
    {
        client.WriteEnvelope();
        await client.Connection.FlushAsync();
        while (true)
        {
            var outcome = await client.ReadEnvelopeAsync(meter);
            if (!outcome.IsDone)
            {
                meter.Fail(outcome, run.Loop.Now - intended);
                return;
            }

            await client.WriteMessageAsync();
            var sent = client.Take();
            var goesOn = _arrived.TryDequeue(out var next);
            if (goesOn && plan.Pipelines)
            {
                client.WriteEnvelope();
            }

            await client.Connection.FlushAsync();
            outcome = await client.ReadVerdictAsync(sent);
            if (outcome.IsDone)
            {
                meter.Done(run.Loop.Now - intended, sent.Size);
            }
            else
            {
                meter.Fail(outcome, run.Loop.Now - intended);
            }

            if (!goesOn)
            {
                return;
            }

            intended = next;
            if (!plan.Pipelines)
            {
                client.WriteEnvelope();
                await client.Connection.FlushAsync();
            }
        }
    }
}
