namespace MailCluster.Frontend;

/// <summary>Leaves SIGTERM and SIGINT to the rest of the process. The default lifetime would take them.</summary>
internal sealed class SilentLifetime : IHostLifetime
{
    public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
