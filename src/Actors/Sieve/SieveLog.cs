using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Sieve;

internal static partial class SieveLog
{
    [LoggerMessage(
        5100, LogLevel.Error,
        "Running the Sieve scripts for message {Body} threw an exception. The message is delivered without them.")]
    public static partial void Crashed(ILogger log, long body, Exception failure);
}
