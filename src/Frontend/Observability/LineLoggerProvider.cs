using MailCluster.Actors.Runtime;
using MailCluster.Frontend.Options;

namespace MailCluster.Frontend.Observability;

internal sealed class LineLoggerProvider(Reloadable<LogOptions> options, Stream output, TimeProvider time)
    : ILoggerProvider
{
    private readonly LogQueue _queue = new(output, options.Value.MaxQueuedLines);

    public ILogger CreateLogger(string categoryName) => new LineLogger(categoryName, options, _queue, time);

    public void Dispose() => _queue.Dispose();
}
