using System.Runtime.CompilerServices;

namespace MailCluster.LoadTest.Loops;

/// <summary>An awaitable for one async method on an event loop. The method resumes inline when signalled.</summary>
internal sealed class Signal : ICriticalNotifyCompletion
{
    private Action? _waiting;

    public bool IsAwaited => _waiting is not null;

    public bool IsCompleted => false;

    public Signal GetAwaiter() => this;

    public void GetResult()
    {
    }

    public void OnCompleted(Action continuation) => _waiting = continuation;

    public void UnsafeOnCompleted(Action continuation) => _waiting = continuation;

    /// <summary>Resumes the waiting method. If none is waiting, the signal is lost.</summary>
    public void Give()
    {
        var waiting = _waiting;
        _waiting = null;
        waiting?.Invoke();
    }
}
