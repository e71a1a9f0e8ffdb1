namespace MailCluster.Actors.Sieve;

/// <summary>
/// Runs expensive scripts in turn, away from the caller's thread and on at most half of the CPUs. Sessions and cheap
/// scripts are therefore served while they run.
/// </summary>
internal sealed class HeavyWork : IDisposable
{
    private readonly SemaphoreSlim _slots = new(Math.Max(1, Environment.ProcessorCount / 2));

    public async ValueTask<T> RunAsync<T>(Func<ValueTask<T>> work)
    {
        await _slots.WaitAsync();
        try
        {
            await Task.Yield();
            return await work();
        }
        finally
        {
            _slots.Release();
        }
    }

    public void Dispose() => _slots.Dispose();
}
