namespace MailCluster.Actors.Outbound;

/// <summary>
/// How many messages go to a domain at once: one more with each success, half as many when its hosts take no further
/// connection or defer a message, and none for the time being when nothing gets through.
/// </summary>
/// <param name="most">Most transfers at once.</param>
/// <param name="perMinute">0: no limit.</param>
internal sealed class DomainPace(int most, int perMinute)
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private int _allowed = Math.Min(2, most);
    private bool _isDoubted;
    private int _succeededSince;
    private DateTimeOffset _minuteBegan;
    private int _begunInMinute;

    public int UnderWay { get; private set; }

    /// <summary>A host has answered for at least one message.</summary>
    public bool HasAnswered { get; private set; }

    /// <summary>Null: one more may begin. Zero: when one ends. Else: after that time.</summary>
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

    /// <summary>Messages have been counted against a limit whose minute is not over.</summary>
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

    /// <summary>Nothing was sent: it says nothing of the domain, and does not count in its minute.</summary>
    public void Ended()
    {
        UnderWay--;
        _begunInMinute = Math.Max(0, _begunInMinute - 1);
    }

    /// <param name="isSlowedDown">As in <see cref="SendEnd.Settled"/>.</param>
    public void Answered(bool isSlowedDown)
    {
        UnderWay--;
        HasAnswered = true;
        _succeededSince++;
        _isDoubted = false;
        _allowed = isSlowedDown ? Math.Max(1, _allowed / 2) : Math.Min(_allowed + 1, most);
    }

    /// <summary>No host could be spoken to.</summary>
    /// <returns>True: nothing gets through, the domain is to rest.</returns>
    public bool Failed()
    {
        UnderWay--;
        if (UnderWay > 0 || _succeededSince > 0)
        {
            // Others go on, or did until now: it is too many that it does not like. One at a time tells.
            _allowed = Math.Max(1, _allowed / 2);
            (_isDoubted, _succeededSince) = (true, 0);
            return false;
        }

        return true;
    }
}
