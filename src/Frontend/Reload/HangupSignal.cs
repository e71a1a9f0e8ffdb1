using System.Runtime.InteropServices;

namespace MailCluster.Frontend.Reload;

/// <summary>
/// Reloads the configuration on SIGHUP, which would otherwise end the process. A signal during the start waits for it.
/// </summary>
internal sealed class HangupSignal : IDisposable
{
    private readonly TaskCompletionSource<ConfigurationReload> _started = new();
    private readonly PosixSignalRegistration _registration;
    private int _isWaiting;

    public HangupSignal() => _registration = PosixSignalRegistration.Create(PosixSignal.SIGHUP, signal =>
    {
        signal.Cancel = true;
        if (Interlocked.Exchange(ref _isWaiting, 1) == 0)
        {
            _ = Task.Run(ReloadAsync);
        }
    });

    public void Start(ConfigurationReload reload) => _started.SetResult(reload);

    public void Dispose() => _registration.Dispose();

    private async Task ReloadAsync()
    {
        var reload = await _started.Task;
        Volatile.Write(ref _isWaiting, 0);

        // The reload logs its result.
        _ = await reload.ReloadAsync(CancellationToken.None);
    }
}
