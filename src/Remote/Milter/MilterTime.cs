namespace MailCluster.Remote.Milter;

/// <summary>Enforces a milter's timeouts: one for the whole message and one for each step.</summary>
internal sealed class MilterTime : IDisposable
{
    /// <summary>
    /// The timeout for connecting and for each reply but the last, like milter_command_timeout in Postfix.
    /// </summary>
    private static readonly TimeSpan StepMax = TimeSpan.FromSeconds(30);

    private readonly TimeProvider _time;
    private readonly TimeSpan _whole;
    private readonly long _started;
    private readonly CancellationTokenSource _over;
    private readonly CancellationTokenRegistration _outer;

    public MilterTime(TimeProvider time, TimeSpan whole, CancellationToken cancellationToken)
    {
        _time = time;
        _whole = whole;
        _started = time.GetTimestamp();
        _over = new(whole, time);
        _outer = cancellationToken.UnsafeRegister(static over => ((CancellationTokenSource)over!).Cancel(), _over);
    }

    public CancellationToken Token => _over.Token;

    /// <summary>Starts the timeout of a step.</summary>
    public void Step() => Give(StepMax);

    /// <summary>Gives the last step all of the remaining time.</summary>
    public void LastStep() => Give(_whole);

    public void Dispose()
    {
        _outer.Dispose();
        _over.Dispose();
    }

    private void Give(TimeSpan max)
    {
        var left = _whole - _time.GetElapsedTime(_started);
        _over.CancelAfter(left <= TimeSpan.Zero ? TimeSpan.Zero : left < max ? left : max);
    }
}
