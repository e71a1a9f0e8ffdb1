namespace MailCluster.LoadTest.Loops;

/// <summary>A cancellable delay for one async method on an event loop.</summary>
internal sealed class Pause(EventLoop loop) : WheelTimer
{
    private readonly Signal _signal = new();

    /// <param name="nanoseconds">The length of the delay.</param>
    public Signal For(long nanoseconds)
    {
        loop.Wheel.Set(this, loop.Now + nanoseconds);
        return _signal;
    }

    /// <summary>Ends the current delay early, if there is one.</summary>
    public void Cancel()
    {
        loop.Wheel.Clear(this);
        _signal.Give();
    }

    public override void Fire() => _signal.Give();
}
