using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Runtime;

/// <summary>The node's <see cref="ILogger{T}"/>. It takes its category from <see cref="LogCategories"/>.</summary>
internal sealed class CategoryLogger<T>(ILoggerFactory loggers) : ILogger<T>
{
    private readonly ILogger _log =
        LogCategories.Released(typeof(T)) is { } category ? loggers.CreateLogger(category) : loggers.CreateLogger<T>();

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => _log.BeginScope(state);

    public bool IsEnabled(LogLevel logLevel) => _log.IsEnabled(logLevel);

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter) => _log.Log(logLevel, eventId, state, exception, formatter);
}
