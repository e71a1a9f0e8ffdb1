using Akka.Event;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Runtime;

/// <summary>
/// Writes Akka's log events to the node's log under the category "Akka", synchronously on the calling thread. A logger
/// actor would delay the start of each actor system.
/// </summary>
public sealed partial class ActorLogger : MinimalLogger
{
    private readonly ILogger _log = NodeSetup.Starting.Loggers.CreateLogger("Akka");

    protected override void Log(object message)
    {
        if (message is LogEvent logEvent && LevelOf(logEvent) is var level && _log.IsEnabled(level))
        {
            Write(_log, level, logEvent.LogSource, logEvent.Message, logEvent.Cause);
        }
    }

    private static Microsoft.Extensions.Logging.LogLevel LevelOf(LogEvent logEvent) => logEvent.LogLevel() switch
    {
        Akka.Event.LogLevel.ErrorLevel => Microsoft.Extensions.Logging.LogLevel.Error,
        Akka.Event.LogLevel.WarningLevel => Microsoft.Extensions.Logging.LogLevel.Warning,
        Akka.Event.LogLevel.InfoLevel => Microsoft.Extensions.Logging.LogLevel.Information,
        _ => Microsoft.Extensions.Logging.LogLevel.Debug,
    };

    [LoggerMessage(EventId = 2410, Message = "{Source}: {Text}")]
    private static partial void Write(
        ILogger logger, Microsoft.Extensions.Logging.LogLevel level, string source, object text, Exception? exception);
}
