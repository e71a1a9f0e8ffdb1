using System.Diagnostics;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Diagnosis.Timing;

/// <summary>Names the filter or the node that a command waits for. Both have their default if it is neither.</summary>
internal readonly record struct WaitTarget(string? Filter = null, NodePeer Node = default);

/// <summary>One wait of a command. Dispose of it once, on any thread. The default value does nothing.</summary>
internal readonly struct WaitScope(CommandWaits? waits, WaitKind kind, WaitTarget target, long start) : IDisposable
{
    /// <summary>Null unless the command is traced.</summary>
    public Activity? Span { get; init; }

    public void Dispose() => End(TimeSpan.Zero);

    /// <summary>Ends a wait for another node.</summary>
    /// <param name="databaseTime">The part of the wait that the node says it has spent on the database.</param>
    public void End(TimeSpan databaseTime)
    {
        waits?.Leave(kind, target, start, databaseTime);
        Span.End();
    }
}
