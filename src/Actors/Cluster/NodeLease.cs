using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Cluster;

/// <summary>
/// The lease of one incarnation. It is measured on the monotonic clock from just before the renewal was sent, so it
/// always expires here before it expires in the database, regardless of clock skew and network delay.
/// </summary>
internal sealed class NodeLease
{
    private const long Never = long.MaxValue;

    private readonly MemberDependencies _dependencies;
    private readonly long _length;
    private long _sentLast;
    private long _until;
    private long _steadySince;
    private volatile bool _hasEnded;
    private volatile bool _hasLapsed;

    /// <param name="sent">Timestamp taken before the call that granted the lease.</param>
    public NodeLease(MemberDependencies dependencies, NodePeer self, long sent)
    {
        _dependencies = dependencies;
        Self = self;
        var length = dependencies.Options.LeaseDuration - dependencies.Options.Margin;
        _length = (long)(length.TotalSeconds * dependencies.Time.TimestampFrequency);
        _sentLast = sent;
        _steadySince = sent;
        _until = sent + _length;
    }

    public NodePeer Self { get; }

    /// <summary>False once the lease is lost or the node is stopping.</summary>
    public bool IsGoing => !_hasEnded;

    /// <summary>Whether the lease holds now. Reads the clock, so a process that was paused sees its expiry.</summary>
    public bool IsGood => !_hasEnded && _dependencies.Time.GetTimestamp() < Volatile.Read(ref _until);

    /// <summary>
    /// True if the lease has been renewed without a gap for a full lease period. After a database outage, the other
    /// nodes have then had time to renew theirs.
    /// </summary>
    public bool IsSteady => IsGood && Volatile.Read(ref _steadySince) is var since and not Never
        && _dependencies.Time.GetElapsedTime(since) >= _dependencies.Options.LeaseDuration;

    /// <summary>True during the first lease period after the lease has expired, unless it is lost.</summary>
    public bool IsRenewalLate => !_hasEnded && Left <= TimeSpan.Zero && -Left < _dependencies.Options.LeaseDuration;

    /// <summary>True if the lease has ever expired before it was renewed or ended.</summary>
    public bool HasLapsed => _hasLapsed || (!_hasEnded && !IsGood);

    /// <summary>Time until this node stops serving; negative once it has.</summary>
    public TimeSpan Left =>
        _dependencies.Time.GetElapsedTime(_dependencies.Time.GetTimestamp(), Volatile.Read(ref _until));

    /// <summary>Ends the lease permanently: this incarnation stops serving.</summary>
    public void End() => (_hasLapsed, _hasEnded) = (HasLapsed, true);

    /// <summary>Renews the lease until it is lost or ended, or the token is cancelled.</summary>
    /// <param name="regained">Called when an expired lease becomes valid again.</param>
    public async Task RenewAsync(Action regained, CancellationToken cancellationToken)
    {
        var wait = _dependencies.Options.RenewEvery;
        while (true)
        {
            if (wait > TimeSpan.Zero)
            {
                await Task.Delay(wait, _dependencies.Time, cancellationToken);
            }

            if (_hasEnded)
            {
                // Further renewals would block the node's name and keep it from rejoining.
                return;
            }

            var sent = _dependencies.Time.GetTimestamp();
            try
            {
                using var timeout = new CancellationTokenSource(_dependencies.Options.RenewTimeout, _dependencies.Time);
                using var both = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
                if (await _dependencies.Store.RenewAsync(
                    Self, _dependencies.Options.LeaseDuration, both.Token) == RenewAnswer.Lost)
                {
                    End();
                    _dependencies.Metrics.Renewed("lost", Left);
                    return;
                }
            }
            catch (Exception failure) when (!cancellationToken.IsCancellationRequested)
            {
                Failed(failure);
                wait = _dependencies.Options.RetryAfter;
                continue;
            }

            Extend(sent, regained);
            wait = _dependencies.Options.RenewEvery - _dependencies.Time.GetElapsedTime(sent);
        }
    }

    private void Failed(Exception failure)
    {
        _dependencies.Metrics.Renewed("failed", Left);
        if (_steadySince != Never)
        {
            ClusterLog.RenewalFailed(_dependencies.Log, failure.Message, Left);
        }

        Volatile.Write(ref _steadySince, Never);
    }

    private void Extend(long sent, Action regained)
    {
        var wasGood = IsGood;
        _hasLapsed = HasLapsed;
        _dependencies.Metrics.Renewed("renewed", Left);
        if (_steadySince == Never
            || _dependencies.Time.GetElapsedTime(_sentLast, sent) > _dependencies.Options.SteadyWithin)
        {
            Volatile.Write(ref _steadySince, _dependencies.Time.GetTimestamp());
        }

        _sentLast = sent;
        Volatile.Write(ref _until, sent + _length);
        if (!wasGood && IsGood)
        {
            regained();
        }
    }
}
