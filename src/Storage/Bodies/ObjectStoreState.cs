using MailCluster.Actors.Storage;
using MailCluster.Objects;
using Microsoft.Extensions.Logging;

namespace MailCluster.Storage.Bodies;

/// <summary>
/// Whether this node writes to the object store. After one failed write it stops until a check succeeds, so that
/// deliveries do not each wait for a timeout.
/// </summary>
internal sealed class ObjectStoreState(ObjectStoreOptions options, ObjectMetrics metrics, ILogger log)
{
    private const string Unchecked = "It has not answered yet.";

    private string? _problem = Unchecked;

    /// <summary>Why the object store cannot be used, or null.</summary>
    public string? Problem => Volatile.Read(ref _problem);

    public bool IsWritable => Problem is null && !options.ReadOnly;

    /// <summary>A warning for the readiness report, or null.</summary>
    public string? Warning =>
        Problem is { } problem ? $"the object store {options.Location} cannot be used: {problem}" : null;

    public void Report(string? problem)
    {
        var before = Interlocked.Exchange(ref _problem, problem);
        metrics.Writable = options.ReadOnly ? null : problem is null ? 1 : 0;
        if (problem is null && before is not null)
        {
            BodyLog.InUse(log, options.Location);
        }
        else if (problem is not null && before is null or Unchecked)
        {
            BodyLog.Unusable(log, options.Location, problem);
        }
    }
}
