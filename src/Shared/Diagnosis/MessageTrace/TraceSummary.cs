using System.Collections.Immutable;

namespace MailCluster.Shared.Tracing;

/// <param name="Octets">The total size in bytes of the counted messages.</param>
public readonly record struct TraceTotal(string Name, long Count, long Octets);

/// <summary>
/// Counts trace events by kind, reason, sender and recipient. Remote clients control these names, so each group tracks
/// at most <see cref="NamesMax"/> of them. Any further names are counted together.
/// </summary>
public sealed class TraceSummary
{
    public const int NamesMax = 100_000;

    /// <summary>The name under which all names beyond <see cref="NamesMax"/> are counted.</summary>
    public const string Others = "(others)";

    private readonly Dictionary<string, TraceTotal> _reasons = [];
    private readonly Dictionary<string, TraceTotal> _senders = [];
    private readonly Dictionary<string, TraceTotal> _users = [];
    private readonly long[] _kinds = new long[(int)TraceKind.Returned + 1];

    /// <summary>The total size of the delivered messages, counted once per mailbox.</summary>
    public long OctetsDelivered { get; private set; }

    /// <summary>Returns the most frequent error replies, including those to failed logins.</summary>
    public ImmutableArray<TraceTotal> TopRefusals(int count) => Top(_reasons, count);

    /// <summary>Returns the senders with the most deliveries.</summary>
    public ImmutableArray<TraceTotal> TopSenders(int count) => Top(_senders, count);

    /// <summary>Returns the users who received the most messages.</summary>
    public ImmutableArray<TraceTotal> TopUsers(int count) => Top(_users, count);

    public long Count(TraceKind kind) => _kinds[(int)kind];

    public void Add(in TraceEvent what)
    {
        if (what.Kind is < TraceKind.Delivered or > TraceKind.Returned)
        {
            return;
        }

        _kinds[(int)what.Kind]++;
        switch (what.Kind)
        {
            case TraceKind.Delivered:
                OctetsDelivered += what.Octets;
                Add(_senders, what.Sender.Length == 0 ? "<>" : what.Sender, what.Octets);
                Add(_users, what.Recipient, what.Octets);
                break;
            case TraceKind.Refused or TraceKind.LoginFailed:
                Add(_reasons, what.Reason, 0);
                break;
        }
    }

    private static void Add(Dictionary<string, TraceTotal> totals, string name, long octets)
    {
        if (!totals.TryGetValue(name, out var total))
        {
            name = totals.Count < NamesMax ? name : Others;
            total = totals.GetValueOrDefault(name, new TraceTotal(name, 0, 0));
        }

        totals[name] = total with { Count = total.Count + 1, Octets = total.Octets + octets };
    }

    private static ImmutableArray<TraceTotal> Top(Dictionary<string, TraceTotal> totals, int count) =>
        [.. totals.Values.OrderByDescending(total => total.Count).ThenBy(total => total.Name, StringComparer.Ordinal)
            .Take(count)];
}
