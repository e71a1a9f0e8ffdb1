using Microsoft.Extensions.Logging;

namespace MailCluster.Storage.Postgres;

/// <summary>Tracks the health of the database. Each connection reports when it fails and when it recovers.</summary>
internal sealed class Availability(TimeProvider time, ILogger log)
{
    private static readonly TimeSpan LogInterval = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly Dictionary<object, (string Fault, bool IsAway)> _faults = [];
    private string? _fault;
    private bool _isUnavailable;
    private bool _isNodeLost;
    private string? _rollback;
    private bool _isUnreachable;
    private long _logged;
    private bool _isRecoveryDue;

    /// <summary>The current failure, or null if commits are succeeding.</summary>
    public string? Fault => Volatile.Read(ref _fault);

    /// <summary>True if the database does not respond at all.</summary>
    public bool IsUnavailable => Volatile.Read(ref _isUnavailable);

    /// <summary>
    /// True if the last attempt to connect failed, so other callers can fail fast. Set by the change feed, which probes
    /// the database continuously.
    /// </summary>
    public bool IsUnreachable
    {
        get => Volatile.Read(ref _isUnreachable);
        set => Volatile.Write(ref _isUnreachable, value);
    }

    /// <summary>True if this node was declared down or replaced. It cannot write until it has rejoined.</summary>
    public bool IsNodeLost => Volatile.Read(ref _isNodeLost);

    /// <summary>True if the database has lost commits of any node. The node then stops writing permanently.</summary>
    public bool IsRolledBack => Volatile.Read(ref _rollback) is not null;

    public void Fails(object who, string fault, bool isUnavailable)
    {
        lock (_gate)
        {
            var (wasFailing, wasUnavailable) = (_faults.Count > 0, _isUnavailable);
            _faults[who] = (fault, isUnavailable);
            Judge();
            if (_isUnavailable && !wasUnavailable)
            {
                PostgresLog.Away(log, fault);
            }
            else if (!wasFailing && (_logged == 0 || time.GetElapsedTime(_logged) > LogInterval))
            {
                // On a nearly full disk, small messages succeed and large ones fail. The log is rate-limited so that
                // the alternating results do not flood it.
                _logged = time.GetTimestamp();
                _isRecoveryDue = true;
                PostgresLog.WritesFail(log, fault);
            }
        }
    }

    public void Works(object who)
    {
        lock (_gate)
        {
            var wasUnavailable = _isUnavailable;
            if (!_faults.Remove(who))
            {
                return;
            }

            Judge();
            if (wasUnavailable && !_isUnavailable)
            {
                PostgresLog.Back(log);
            }
            else if (_faults.Count == 0 && _isRecoveryDue)
            {
                _isRecoveryDue = false;
                PostgresLog.WritesWork(log);
            }
        }
    }

    /// <param name="fault">Describes what was lost and what to do.</param>
    public void ReportRollback(string fault)
    {
        lock (_gate)
        {
            if (_rollback is null)
            {
                History.HistoryLog.SetBack(log, fault);
                Volatile.Write(ref _rollback, fault);
                Judge();
            }
        }
    }

    public void NodeLost()
    {
        lock (_gate)
        {
            if (!_isNodeLost)
            {
                PostgresLog.NodeLost(log);
            }

            Volatile.Write(ref _isNodeLost, true);
            Judge();
        }
    }

    /// <summary>Called when the node has rejoined the cluster as a new incarnation.</summary>
    public void NodeTaken()
    {
        lock (_gate)
        {
            Volatile.Write(ref _isNodeLost, false);
            Judge();
        }
    }

    private void Judge()
    {
        string? fault = null;
        var isUnavailable = false;
        foreach (var (text, away) in _faults.Values)
        {
            fault ??= text;
            isUnavailable |= away;
        }

        Volatile.Write(ref _isUnavailable, isUnavailable || _rollback is not null);
        Volatile.Write(
            ref _fault,
            _rollback ?? (_isNodeLost ? "This node was declared down or replaced, and has stopped writing." : fault));
    }
}
