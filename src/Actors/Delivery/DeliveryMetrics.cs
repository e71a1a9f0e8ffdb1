using System.Diagnostics.Metrics;
using MailCluster.Shared.Smtp;

namespace MailCluster.Actors.Delivery;

/// <summary>The result of forwarding a message to the node that owns its mailboxes.</summary>
internal enum ForwardVerdict
{
    Delivered,

    /// <summary>The other node wrote nothing, so the message is spooled instead.</summary>
    Returned,

    /// <summary>
    /// The other node did not reply. The message is spooled under the same body id, which the store commits only once.
    /// </summary>
    Unknown,
}

public sealed class DeliveryMetrics
{
    private static readonly KeyValuePair<string, object?> Committed = new("verdict", "committed");
    private static readonly KeyValuePair<string, object?> Spooled = new("verdict", "spooled");
    private static readonly KeyValuePair<string, object?> Unavailable = new("verdict", "unavailable");
    private static readonly KeyValuePair<string, object?> OutOfResources = new("verdict", "out_of_resources");

    private static readonly KeyValuePair<string, object?>[] ForwardVerdicts =
    [
        new("verdict", "delivered"), new("verdict", "returned"), new("verdict", "unknown"),
    ];

    private readonly Counter<long> _messages;
    private readonly Counter<long> _forwarded;
    private readonly Counter<long> _vanished;
    private readonly Counter<long> _retries;
    private readonly Counter<long> _imported;
    private readonly Histogram<double> _duration;

    public DeliveryMetrics(IMeterFactory meters)
    {
        var meter = meters.Create("MailCluster");
        _messages = meter.CreateCounter<long>(
            "mailcluster.delivery.messages", "{message}", "Received messages that were submitted to the store, by verdict.")
            .WithSeries(("verdict", ["committed", "spooled", "unavailable", "out_of_resources"]));
        _forwarded = meter.CreateCounter<long>(
            "mailcluster.delivery.forwarded", "{message}",
            "Messages forwarded to the node that owns all their recipient mailboxes, by verdict.")
            .WithSeries(("verdict", ["delivered", "returned", "unknown"]));
        _vanished = meter.CreateCounter<long>(
            "mailcluster.delivery.recipients_vanished", "{mailbox}",
            "Recipients whose mailbox was deleted between RCPT and the commit. The other recipients got the message.");
        _retries = meter.CreateCounter<long>(
            "mailcluster.delivery.retries", "{unit}",
            "Local deliveries that were retried because one of the mailboxes could not accept the write.");
        _imported = meter.CreateCounter<long>(
            "mailcluster.delivery.imported", "{message}", "Messages imported from other servers.");
        _duration = meter.CreateHistogram<double>(
            "mailcluster.delivery.duration", "s", "Time from receiving a message until it is stored or refused.",
            advice: new InstrumentAdvice<double>
            {
                HistogramBucketBoundaries = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 10],
            });
    }

    /// <param name="isSpooled">The message was committed to the spool, not to its mailboxes.</param>
    public void Ended(AcceptVerdict verdict, bool isSpooled, TimeSpan duration)
    {
        _messages.Add(1, verdict switch
        {
            AcceptVerdict.Committed => isSpooled ? Spooled : Committed,
            AcceptVerdict.OutOfResources => OutOfResources,
            _ => Unavailable,
        });
        _duration.Record(duration.TotalSeconds);
    }

    internal void Forwarded(ForwardVerdict verdict) => _forwarded.Add(1, ForwardVerdicts[(int)verdict]);

    public void Vanished(int mailboxes) => _vanished.Add(mailboxes);

    public void Retried() => _retries.Add(1);

    public void Imported() => _imported.Add(1);
}
