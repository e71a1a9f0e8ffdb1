using System.Diagnostics.Metrics;

namespace MailCluster.Actors.JunkControl;

/// <summary>The metrics of DNS lists, greylisting, sender lists, the quarantine and relay domains.</summary>
internal sealed class PolicyMetrics
{
    private readonly Counter<long> _lookups;
    private readonly Counter<long> _listed;
    private readonly Counter<long> _greylist;
    private readonly Counter<long> _senders;
    private readonly Counter<long> _quarantine;
    private readonly Counter<long> _expired;
    private readonly Counter<long> _relay;

    public PolicyMetrics(IMeterFactory meters, QuarantineSize size)
    {
        var meter = meters.Create("MailCluster");
        _lookups = meter.CreateCounter<long>(
            "mailcluster.dnslist.lookups", "{lookup}",
            "Lookups of a client in a DNS block or allow list, by result. \"broken\" means an error code, or a list "
            + "that lists everything.").WithSeries(("result", ["listed", "not_listed", "unavailable", "broken"]));
        _listed = meter.CreateCounter<long>(
            "mailcluster.dnslist.actions", "{recipient}", "Recipients that DNS lists have acted on, by action.")
            .WithSeries(("action", ["refused", "deferred", "junk"]));
        _greylist = meter.CreateCounter<long>(
            "mailcluster.greylist.checks", "{recipient}",
            "Greylisting checks, by result. \"full\" means that the recipient was accepted because the table is full.")
            .WithSeries(("result", ["new", "early", "retried", "known", "full"]));
        _senders = meter.CreateCounter<long>(
            "mailcluster.sender_list.matches", "{recipient}",
            "Recipients that an allowed or blocked sender entry has acted on, by action.")
            .WithSeries(("action", ["refused", "junk", "allowed"]));
        _quarantine = meter.CreateCounter<long>(
            "mailcluster.quarantine.events", "{message}",
            "Message copies that entered or left the quarantine, by event. \"full\" means that a copy was treated as "
            + "ordinary junk because its tenant's quarantine is full.")
            .WithSeries(("event", ["added", "released", "removed", "expired", "full"]));
        meter.CreateObservableGauge(
            "mailcluster.quarantine.messages", () => size.Rows, "{message}",
            "Message copies in the quarantine of the whole cluster.");
        _expired = meter.CreateCounter<long>(
            "mailcluster.held_junk.expired", "{message}",
            "Held junk that was deleted from the queue because of its age.");
        _relay = meter.CreateCounter<long>(
            "mailcluster.relay.recipients", "{recipient}", "Recipients of relay domains, by the result of their check.")
            .WithSeries(("result", ["exists", "unknown", "unavailable", "loop"]));
    }

    public void LookedUp(string result) => _lookups.Add(1, Tag("result", result));

    public void Listed(string action) => _listed.Add(1, Tag("action", action));

    public void Greylisted(string result) => _greylist.Add(1, Tag("result", result));

    public void SenderMatched(string action) => _senders.Add(1, Tag("action", action));

    public void Quarantine(string what, int copies = 1) => _quarantine.Add(copies, Tag("event", what));

    public void HeldJunkExpired(int copies) => _expired.Add(copies);

    public void RelayChecked(string result) => _relay.Add(1, Tag("result", result));

    private static KeyValuePair<string, object?> Tag(string name, string value) => new(name, value);
}
