namespace MailCluster.Frontend.Options;

/// <summary>The retention limits of the message trace.</summary>
public sealed record TraceOptions(TimeSpan KeepFor, int MaxEvents)
{
    internal static TraceOptions Read(OptionReader reader) => new(
        reader.Duration("KeepFor", TimeSpan.FromDays(30), TimeSpan.Zero, TimeSpan.FromDays(3650),
            "How long the events of messages and failed logins are kept for `mailcluster trace`. The default is a "
            + "month, because complaints can arrive that late. Lower it if you may not store addresses for that long. "
            + "0 disables the trace."),
        reader.Number("MaxEvents", 10_000_000, 1000, int.MaxValue,
            "The maximum number of stored events, across all nodes. The oldest are deleted first. An event takes about "
            + "40 bytes."));
}
