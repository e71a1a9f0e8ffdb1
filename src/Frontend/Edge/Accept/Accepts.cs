using Microsoft.AspNetCore.Connections;

namespace MailCluster.Frontend.Edge.Accept;

/// <summary>
/// Keeps a listener's pending accept across restarts of the stream graph, so that no client is lost in a restart.
/// </summary>
internal sealed class Accepts(IConnectionListener listener)
{
    private Task<ConnectionContext?>? _next;

    /// <summary>The pending accept. Its result is null once the listener is closed.</summary>
    public Task<ConnectionContext?> Next => _next ??= listener.AcceptAsync().AsTask();

    /// <summary>Marks the result of <see cref="Next"/> as consumed.</summary>
    public void Taken() => _next = null;
}
