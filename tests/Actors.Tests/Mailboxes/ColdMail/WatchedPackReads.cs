using MailCluster.Objects;

namespace MailCluster.Actors.Tests.Mailboxes.ColdMail;

/// <summary>Passes all requests on, and announces each read of a pack with its size.</summary>
internal sealed class WatchedPackReads(IObjectStore inner, Func<long, Task> beforeRead) : IObjectStore
{
    public async Task<long?> GetAsync(
        string name, long offset, long octets, Stream target, CancellationToken cancellationToken)
    {
        if (name.Contains("-pack-", StringComparison.Ordinal))
        {
            await beforeRead(octets);
        }

        return await inner.GetAsync(name, offset, octets, target, cancellationToken);
    }

    public Task PutAsync(string name, Stream content, CancellationToken cancellationToken) =>
        inner.PutAsync(name, content, cancellationToken);

    public Task<long?> SizeAsync(string name, CancellationToken cancellationToken) =>
        inner.SizeAsync(name, cancellationToken);

    public Task DeleteAsync(string name, CancellationToken cancellationToken) =>
        inner.DeleteAsync(name, cancellationToken);

    public Task<IReadOnlyList<ListedObject>> ListAsync(
        string prefix, string? after, CancellationToken cancellationToken) =>
        inner.ListAsync(prefix, after, cancellationToken);

    public Task<string?> AdviseAsync(CancellationToken cancellationToken) => inner.AdviseAsync(cancellationToken);

    public void Dispose() => inner.Dispose();
}
