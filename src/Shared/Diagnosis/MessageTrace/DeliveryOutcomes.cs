using MailCluster.Shared.Tracing;

namespace MailCluster.Shared.Diagnosis.MessageTrace;

/// <summary>The names are values of the API, in lower case.</summary>
internal enum DeliveryOutcome
{
    Delivered,
    Junk,
    Sent,
    Queued,
    Quarantined,
    Discarded,
    Bounced,

    /// <summary>The client got a 4yz reply, and should try again.</summary>
    Deferred,
    Refused,
}

/// <summary>Derives from the events of a message what has become of each copy (invariant I14).</summary>
internal static class DeliveryOutcomes
{
    // The reasons of "waiting" events begin with these texts. They are stored, so they must not change.
    public const string Quarantined = "quarantined: ";
    public const string Released = "released from the quarantine";
    public const string Junk = "junk: ";
    public const string NotJunk = "not junk: ";

    /// <summary>The stored reason of the "removed" event of a report, which has reached its destination.</summary>
    public const string Report = "read as a report";

    /// <summary>A removal belongs to the delivery only if a rule or an operator caused it, not a POP3 client.</summary>
    public static bool IsDeliveryStep(in TraceEvent what) => what is
        { Kind: TraceKind.Delivered or TraceKind.Waiting or TraceKind.Refused or TraceKind.Sent or TraceKind.Returned }
        or { Kind: TraceKind.Removed, Recipient.Length: > 0, Reason.Length: > 0 };

    /// <summary>Returns the outcome of each copy, with the event that explains it.</summary>
    /// <param name="events">The events of one message, oldest first.</param>
    public static IEnumerable<(DeliveryOutcome Outcome, TraceEvent Event)> Of(IReadOnlyList<TraceEvent> events)
    {
        var junk = events.Where(static what => Waits(what, Junk))
            .ToLookup(static what => (what.Recipient, what.Mailbox));
        var copies = events.Where(static what => IsDeliveryStep(what) && !Waits(what, Junk) && !Waits(what, NotJunk))
            .GroupBy(static what => (what.Recipient, what.Mailbox, TraceForwarding.TargetOf(what)));
        foreach (var copy in copies)
        {
            // Nodes record the steps independently, so "queued" can have a later time than "delivered".
            var last = copy.Reverse().MaxBy(Weight);
            var sorted = junk[(last.Recipient, last.Mailbox)];
            yield return last.Kind == TraceKind.Delivered && sorted.Any()
                ? (DeliveryOutcome.Junk, last with { Reason = sorted.First().Reason })
                : (OutcomeOf(last), last);
        }
    }

    public static DeliveryOutcome OutcomeOf(in TraceEvent what) => what.Kind switch
    {
        TraceKind.Delivered => DeliveryOutcome.Delivered,
        TraceKind.Sent => DeliveryOutcome.Sent,
        TraceKind.Returned => DeliveryOutcome.Bounced,
        TraceKind.Removed => what.Reason == Report ? DeliveryOutcome.Delivered : DeliveryOutcome.Discarded,
        TraceKind.Refused => what.Reason.StartsWith('4') ? DeliveryOutcome.Deferred : DeliveryOutcome.Refused,
        _ => Waits(what, Quarantined) ? DeliveryOutcome.Quarantined : DeliveryOutcome.Queued,
    };

    private static int Weight(TraceEvent what) => what.Kind is TraceKind.Delivered or TraceKind.Sent ? 2
        : what.Kind != TraceKind.Waiting || Waits(what, Quarantined) || Waits(what, Released) ? 1 : 0;

    private static bool Waits(in TraceEvent what, string reason) => what.Kind == TraceKind.Waiting
        && TraceForwarding.WithoutTarget(what.Reason).StartsWith(reason, StringComparison.Ordinal);
}
