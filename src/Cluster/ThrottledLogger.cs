using Akka.Actor;
using Akka.Dispatch;
using Akka.Event;
using MailCluster.Actors.Runtime;

namespace MailCluster.Frontend.Cluster;

/// <summary>
/// Writes the cluster actor system's log events to the node's log. Anyone who connects to the cluster port can trigger
/// the same event repeatedly, so each kind is logged at its own level once a minute, otherwise at Debug.
/// </summary>
public sealed partial class ThrottledLogger : ReceiveActor, IRequiresMessageQueue<ILoggerMessageQueueSemantics>
{
    private static readonly TimeSpan s_again = TimeSpan.FromMinutes(1);

    private readonly TimeProvider _time = NodeSetup.Of(Context.System).Time;
    private readonly ILogger _log = NodeSetup.Of(Context.System).Loggers.CreateLogger("Akka");

    /// <summary>When each kind of event was last logged. Bounded by the number of log statements in Akka.</summary>
    private readonly Dictionary<(Type?, string), long> _loggedAt = [];

    public ThrottledLogger()
    {
        Receive<InitializeLogger>(_ => Sender.Tell(new LoggerInitialized()));
        Receive<LogEvent>(logEvent =>
        {
            var level = IsDue(logEvent) ? LevelOf(logEvent) : Microsoft.Extensions.Logging.LogLevel.Debug;
            if (_log.IsEnabled(level))
            {
                Write(_log, level, logEvent.LogSource, logEvent.Message, logEvent.Cause);
            }
        });
    }

    private static Microsoft.Extensions.Logging.LogLevel LevelOf(LogEvent logEvent) => logEvent.LogLevel() switch
    {
        Akka.Event.LogLevel.ErrorLevel => Microsoft.Extensions.Logging.LogLevel.Error,
        Akka.Event.LogLevel.WarningLevel => Microsoft.Extensions.Logging.LogLevel.Warning,
        _ => Microsoft.Extensions.Logging.LogLevel.Debug,
    };

    private bool IsDue(LogEvent logEvent)
    {
        var kind = (logEvent.LogClass, (logEvent.Message as LogMessage)?.Format ?? "");
        var now = _time.GetTimestamp();
        if (_loggedAt.TryGetValue(kind, out var last) && _time.GetElapsedTime(last, now) < s_again)
        {
            return false;
        }

        _loggedAt[kind] = now;
        return true;
    }

    [LoggerMessage(EventId = 3120, Message = "{Source}: {Text}")]
    private static partial void Write(
        ILogger logger, Microsoft.Extensions.Logging.LogLevel level, string source, object text, Exception? exception);
}
