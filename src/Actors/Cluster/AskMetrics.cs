using System.Diagnostics.Metrics;
using MailCluster.Actors.Cluster.Wire;

namespace MailCluster.Actors.Cluster;

public sealed class AskMetrics
{
    private static readonly KeyValuePair<string, object?>[] Kinds = MakeKinds();
    private static readonly KeyValuePair<string, object?> Answered = new("result", "answered");
    private static readonly KeyValuePair<string, object?> Elsewhere = new("result", "not_here");
    private static readonly KeyValuePair<string, object?> Interrupted = new("result", "interrupted");
    private static readonly KeyValuePair<string, object?> Late = new("result", "deadline_passed");
    private static readonly KeyValuePair<string, object?> Full = new("result", "full");
    private static readonly KeyValuePair<string, object?> Failed = new("result", "failed");

    private readonly Histogram<double> _remote;
    private readonly Counter<long> _local;
    private readonly Counter<long> _handled;
    private readonly Counter<long> _waits;
    private readonly Counter<long> _wrong;
    private readonly Counter<long> _unanswered;

    public AskMetrics(IMeterFactory meters)
    {
        var meter = meters.Create("MailCluster");
        // These series are not pre-registered: every combination of kind and result would be a hundred histograms.
        _remote = meter.CreateHistogram<double>(
            "mailcluster.cluster.asks.remote", "s", "Duration of requests to other nodes, by kind and result.",
            advice: new InstrumentAdvice<double>
            {
                HistogramBucketBoundaries =
                    [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10],
            });
        _local = meter.CreateCounter<long>(
            "mailcluster.cluster.asks.local", "{ask}",
            "Requests for shards that this node owns. Counted only in a cluster.");
        _handled = meter.CreateCounter<long>(
            "mailcluster.cluster.asks.handled", "{ask}",
            "Requests and notifications received from other nodes, by kind.")
            .WithSeries(("kind", Body.Descriptor.Oneofs[0].Fields.Select(field => field.Name)));
        _waits = meter.CreateCounter<long>(
            "mailcluster.cluster.asks.waits", "{wait}",
            "Times a request waited because its shard was moving or the owning node was unreachable.");
        _wrong = meter.CreateCounter<long>(
            "mailcluster.cluster.asks.wrong_home", "{ask}",
            "Requests from other nodes for shards that this node does not own.");
        _unanswered = meter.CreateCounter<long>(
            "mailcluster.cluster.asks.answers_lost", "{answer}",
            "Replies to other nodes that could not be sent because the link was down or its queue was full.");
    }

    internal void Ended(object request, bool isLocal, TimeSpan duration, AskFailure? why)
    {
        if (isLocal)
        {
            _local.Add(1);
            return;
        }

        _remote.Record(duration.TotalSeconds, Kinds[(int)EntityWire.KindOf(request)], why switch
        {
            null => Answered,
            AskFailure.NotHere => Elsewhere,
            AskFailure.Interrupted => Interrupted,
            AskFailure.DeadlinePassed => Late,
            AskFailure.MailboxFull => Full,
            _ => Failed,
        });
    }

    internal void Handled(Body.KindOneofCase kind) => _handled.Add(1, Kinds[(int)kind]);

    internal void Waited() => _waits.Add(1);

    internal void WrongOwner() => _wrong.Add(1);

    internal void AnswerLost() => _unanswered.Add(1);

    private static KeyValuePair<string, object?>[] MakeKinds()
    {
        var fields = Body.Descriptor.Oneofs[0].Fields;
        var kinds = new KeyValuePair<string, object?>[fields.Max(field => field.FieldNumber) + 1];
        Array.Fill(kinds, new("kind", "unknown"));
        foreach (var field in fields)
        {
            kinds[field.FieldNumber] = new("kind", field.Name);
        }

        return kinds;
    }
}
