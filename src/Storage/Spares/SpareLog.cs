using Microsoft.Extensions.Logging;

namespace MailCluster.Storage.Spares;

internal static partial class SpareLog
{
    [LoggerMessage(
        4940, LogLevel.Warning,
        "The object {Name} was missing or damaged, and has been written again from its spare in the database.")]
    public static partial void PutBack(ILogger log, string name);

    [LoggerMessage(4941, LogLevel.Warning, "{Refusal} Until then, only the nodes of this version keep spares.")]
    public static partial void Unfinished(ILogger log, string refusal);
}
