using System.Diagnostics.Metrics;

namespace MailCluster.Actors.Mailboxes;

/// <summary>Metrics for maildrops that are opened on one node and owned by another.</summary>
public sealed class MaildropMetrics
{
    private static readonly KeyValuePair<string, object?> HeldStill = new("result", "held");
    private static readonly KeyValuePair<string, object?> InAnswer = new("result", "whole");
    private static readonly KeyValuePair<string, object?> InParts = new("result", "stream");

    private readonly Counter<long> _opened;
    private readonly Counter<long> _messages;
    private readonly Counter<long> _octets;
    private readonly Counter<long> _givenUp;
    private Func<int> _streams = static () => 0;

    public MaildropMetrics(IMeterFactory meters)
    {
        var meter = meters.Create("MailCluster");
        _opened = meter.CreateCounter<long>(
            "mailcluster.maildrop.remote.opened", "{snapshot}",
            "Mailbox snapshots requested from other nodes, by result: held (already in memory), whole (received in "
                + "one reply) or stream (received in parts).")
            .WithSeries(("result", ["held", "whole", "stream"]));
        _messages = meter.CreateCounter<long>(
            "mailcluster.maildrop.streams.messages", "{message}",
            "Messages listed in the mailbox snapshots that were streamed from other nodes.");
        _octets = meter.CreateCounter<long>(
            "mailcluster.maildrop.streams.sent", "By", "Bytes of mailbox snapshots streamed to other nodes.");
        _givenUp = meter.CreateCounter<long>(
            "mailcluster.maildrop.streams.given_up", "{stream}",
            "Mailbox snapshot streams that were abandoned before the other node had read them completely.");
        meter.CreateObservableGauge(
            "mailcluster.maildrop.streams", () => _streams(), "{stream}",
            "Mailbox snapshots that are being streamed to other nodes.");
    }

    internal void Observe(Func<int> streams) => _streams = streams;

    internal void Same() => _opened.Add(1, HeldStill);

    internal void Whole() => _opened.Add(1, InAnswer);

    internal void Received(long messages)
    {
        _opened.Add(1, InParts);
        _messages.Add(messages);
    }

    internal void Sent(int octets) => _octets.Add(octets);

    internal void GivenUp() => _givenUp.Add(1);
}
