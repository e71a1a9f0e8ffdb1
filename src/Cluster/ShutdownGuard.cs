using Akka.Actor;

namespace MailCluster.Cluster;

/// <summary>
/// Akka.Remote starts a coordinated shutdown whenever an outbound TLS handshake fails, so one peer with a bad
/// certificate would stop every node that dials it. This guard holds such a shutdown in its first phase, which has no
/// timeout (cluster.conf), until the node leaves or is removed anyway.
/// </summary>
internal sealed class ShutdownGuard
{
    private readonly TaskCompletionSource<Akka.Done> _released =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    public ShutdownGuard(ActorSystem system)
    {
        var shutdown = CoordinatedShutdown.Get(system);
        shutdown.AddTask(
            CoordinatedShutdown.PhaseBeforeServiceUnbind, "ignore-failed-handshakes",
            () => shutdown.ShutdownReason.GetType().Name == "TlsHandshakeFailureReason"
                ? _released.Task
                : Task.FromResult(Akka.Done.Instance));
        Akka.Cluster.Cluster.Get(system).RegisterOnMemberRemoved(Release);
    }

    public void Release() => _released.TrySetResult(Akka.Done.Instance);
}
