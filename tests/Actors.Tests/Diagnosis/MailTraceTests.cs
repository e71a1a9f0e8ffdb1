using MailCluster.Actors.Tests.Mailboxes;
using MailCluster.Actors.Tests.StoreConformance;
using MailCluster.Actors.Tracing;
using MailCluster.Shared;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Tracing;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace MailCluster.Actors.Tests.Diagnosis;

public sealed class MailTraceTests : IDisposable
{
    private readonly QuietMeters _meters = new();

    public void Dispose() => _meters.Dispose();

    [Fact]
    public void A_spooled_message_is_traced_as_waiting_until_it_is_delivered()
    {
        var store = new KeptTrace();
        using var run = new MailboxRun(trace: store);
        run.Scheduler.Run(async () =>
        {
            Assert.Equal(AcceptVerdict.Committed, await run.DeliverAsync(MailboxRun.Bob));
            run.Store.SlowLoads[MailboxRun.Alice] = TimeSpan.FromSeconds(10);
            Assert.Equal(AcceptVerdict.Committed, await run.DeliverAsync(MailboxRun.Alice));
            await run.Trace!.FlushAsync(CancellationToken.None);
        });
        Assert.Equal(
            [(TraceKind.Delivered, MailboxRun.Bob), (TraceKind.Waiting, MailboxRun.Alice)],
            store.Events.Take(2).Select(what => (what.Kind, what.Mailbox)));
        Assert.Equal((TraceKind.Delivered, run.LastBody), (store.Events[^1].Kind, store.Events[^1].Message));
    }

    [Fact]
    public async Task During_a_store_outage_events_are_buffered_up_to_the_limit()
    {
        var store = new KeptTrace { IsUnavailable = true };
        await using var trace = new MailTrace(
            store, new MailTraceOptions { BlocksWaitingMax = 2 }, TimeProvider.System, new TraceMetrics(_meters),
            NullLoggerFactory.Instance);
        var reason = new string('x', TraceEvent.TextLengthMax);
        for (var number = 1; number <= 2000; number++)
        {
            trace.Add(new TraceEvent(default, TraceKind.Waiting, new BodyId(number), Reason: reason));
            if (number % 100 == 0)
            {
                await trace.FlushAsync(CancellationToken.None);
            }
        }

        Assert.Empty(store.Events);
        store.IsUnavailable = false;
        await trace.FlushAsync(CancellationToken.None);
        var kept = store.Events.Length;
        Assert.InRange(kept, 2 * TraceBlockWriter.OctetsFull / 400, 4 * TraceBlockWriter.OctetsFull / reason.Length);
        Assert.Equal(Enumerable.Range(1, kept).Select(number => (long)number), store.Events
            .Select(what => what.Message.Value).Order());

        trace.Add(new TraceEvent(default, TraceKind.Waiting, new BodyId(9999)));
        await trace.FlushAsync(CancellationToken.None);
        Assert.Contains(store.Events, what => what.Message == new BodyId(9999));
    }
}
