namespace MailCluster.Actors.Outbound;

/// <summary>
/// Controls how many messages are sent to a domain concurrently. The limit grows by one with each success. It is halved
/// when the servers refuse further connections or defer a message. If nothing gets through, the domain goes into
/// backoff.
/// </summary>
/// <param name="most">The maximum number of concurrent transfers.</param>
/// <param name="perMinute">The maximum number of messages per minute, or 0 for no limit.</param>
internal sealed class DomainPace(int most, int perMinute)
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private int _allowed = Math.Min(2, most);
    private bool _isDoubted;
    private int _succeededSince;
    private DateTimeOffset _minuteBegan;
    private int _begunInMinute;

    public int UnderWay { get; private set; }

    /// <summary>True once a server has replied to at least one message.</summary>
    public bool HasAnswered { get; private set; }

    /// <summary>
    /// Returns null if another transfer may start now, zero if it must wait for a running one to end, and otherwise the
    /// time until the per-minute limit allows it.
    /// </summary>
    public TimeSpan? Room(DateTimeOffset now)
    {
        if (UnderWay >= (_isDoubted ? 1 : _allowed))
        {
            return TimeSpan.Zero;
        }

        return perMinute > 0 && _begunInMinute >= perMinute && now - _minuteBegan < Minute
            ? Minute - (now - _minuteBegan)
            : null;
    }

    /// <summary>Returns whether messages have been counted against the limit in the current minute.</summary>
    public bool IsCounting(DateTimeOffset now) => perMinute > 0 && _begunInMinute > 0 && now - _minuteBegan < Minute;

    public void Begun(DateTimeOffset now)
    {
        UnderWay++;
        if (now - _minuteBegan >= Minute)
        {
            (_minuteBegan, _begunInMinute) = (now, 0);
        }

        _begunInMinute++;
    }

    /// <summary>
    /// Ends a transfer that sent nothing. It affects neither the concurrency limit nor the per-minute count.
    /// </summary>
    public void Ended()
    {
        UnderWay--;
        _begunInMinute = Math.Max(0, _begunInMinute - 1);
    }

    /// <param name="isSlowedDown">True if the server replied 421, or deferred recipients and accepted none.</param>
    public void Answered(bool isSlowedDown)
    {
        UnderWay--;
        HasAnswered = true;
        _succeededSince++;
        _isDoubted = false;
        _allowed = isSlowedDown ? Math.Max(1, _allowed / 2) : Math.Min(_allowed + 1, most);
    }

    /// <summary>Ends a transfer that could not reach any server.</summary>
    /// <returns>True if nothing gets through and the domain must go into backoff.</returns>
    public bool Failed()
    {
        UnderWay--;
        if (UnderWay > 0 || _succeededSince > 0)
        {
            // Other transfers are running or have just succeeded, so the server may only be limiting connections.
            // Halve the limit, and run one transfer at a time until the server answers.
            _allowed = Math.Max(1, _allowed / 2);
            (_isDoubted, _succeededSince) = (true, 0);
            return false;
        }

        return true;
    }
}
