using MailCluster.Actors.Diagnosis.Timing;
using MailCluster.Actors.Storage;

namespace MailCluster.Objects;

/// <summary>Counts and times the requests to an object store.</summary>
internal sealed class MeteredObjectStore(IObjectStore inner, ObjectMetrics metrics, TimeProvider time) : IObjectStore
{
    public async Task PutAsync(string name, Stream content, CancellationToken cancellationToken)
    {
        _ = await MeasureAsync("put", () => DoneAsync(inner.PutAsync(name, content, cancellationToken)))
            .ConfigureAwait(false);
        metrics.Transferred("sent", content.Length);
    }

    public async Task<long?> GetAsync(
        string name, long offset, long octets, Stream target, CancellationToken cancellationToken)
    {
        var size = await MeasureAsync("get", () => inner.GetAsync(name, offset, octets, target, cancellationToken))
            .ConfigureAwait(false);
        metrics.Transferred("received", target.Position);
        return size;
    }

    public Task<long?> SizeAsync(string name, CancellationToken cancellationToken) =>
        MeasureAsync("head", () => inner.SizeAsync(name, cancellationToken));

    public Task DeleteAsync(string name, CancellationToken cancellationToken) =>
        MeasureAsync("delete", () => DoneAsync(inner.DeleteAsync(name, cancellationToken)));

    public Task<IReadOnlyList<ListedObject>> ListAsync(
        string prefix, string? after, CancellationToken cancellationToken) =>
        MeasureAsync("list", () => inner.ListAsync(prefix, after, cancellationToken));

    public Task<string?> AdviseAsync(CancellationToken cancellationToken) => inner.AdviseAsync(cancellationToken);

    public void Dispose() => inner.Dispose();

    private static async Task<bool> DoneAsync(Task request)
    {
        await request.ConfigureAwait(false);
        return true;
    }

    private async Task<T> MeasureAsync<T>(string operation, Func<Task<T>> send)
    {
        using var wait = CommandWaits.Begin(WaitKind.ObjectStore);
        var since = time.GetTimestamp();
        try
        {
            var result = await send().ConfigureAwait(false);
            metrics.Requested(operation, result is null ? "missing" : "ok", time.GetElapsedTime(since));
            return result;
        }
        catch (ObjectStoreException)
        {
            metrics.Requested(operation, "failed", time.GetElapsedTime(since));
            throw;
        }
    }
}
