using MailCluster.Actors.Storage;
using MailCluster.Objects;
using Microsoft.Extensions.Logging;

namespace MailCluster.Storage.ObjectStorage;

/// <summary>
/// Whether this node writes to the object store. After one failed write it stops until a check succeeds, so that
/// deliveries do not each wait for a timeout. A full bucket may still accept the small marker that a check writes, so a
/// failed write stays in the report until one of its size succeeds, or no body waits any more.
/// </summary>
internal sealed class ObjectStoreState(ObjectStoreOptions options, ObjectMetrics metrics, ILogger log)
{
    private const string Unchecked = "It has not answered yet.";

    private readonly Lock _gate = new();
    private volatile string? _problem = Unchecked;
    private volatile bool _isChecked;
    private string? _outdated;
    private (string Problem, long Octets, bool IsNew)? _refused;

    /// <summary>Why the object store cannot be used, or null.</summary>
    public string? Problem => _problem;

    public bool IsWritable => Problem is null && !options.ReadOnly;

    /// <summary>True if the last check found the right bucket, and no write has failed since.</summary>
    public bool IsChecked => _isChecked;

    /// <summary>True if writes and deletions are attempted, which they also are while the bucket is full.</summary>
    public bool MayWrite => _isChecked && !options.ReadOnly;

    /// <summary>A warning for the readiness report, or null.</summary>
    public string? Warning =>
        Problem is { } problem ? $"the object store {options.Location} cannot be used: {problem}" : null;

    /// <summary>Records the result of a check.</summary>
    /// <param name="hasBacklog">True if bodies wait in the database to become objects.</param>
    public void Report(string? problem, bool hasBacklog = false)
    {
        lock (_gate)
        {
            // The body of a write that has just failed may not be in the backlog yet.
            _refused = problem is null && _refused is { } refused && (hasBacklog || refused.IsNew)
                ? refused with { IsNew = false } : null;
            _isChecked = problem is null;
            Publish(problem ?? _refused?.Problem);
        }
    }

    /// <summary>Logs each finding that the bucket is older than the database once.</summary>
    public void ReportAge(BucketAge age)
    {
        var before = Interlocked.Exchange(ref _outdated, age.Warning);
        metrics.Outdated = age.Outdated is null ? 0 : 1;
        if (age.Warning is { } warning && warning != before)
        {
            BodyLog.Outdated(log, options.Location, warning, BucketAge.Remedy);
        }
    }

    public void WriteFailed(string problem, long octets)
    {
        lock (_gate)
        {
            (_refused, _isChecked) = ((problem, Math.Max(octets, _refused?.Octets ?? 0), true), false);
            Publish(problem);
        }
    }

    public void Written(long octets)
    {
        lock (_gate)
        {
            if (_isChecked && octets >= _refused?.Octets)
            {
                _refused = null;
                Publish(null);
            }
        }
    }

    private void Publish(string? problem)
    {
        (var before, _problem) = (_problem, problem);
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
