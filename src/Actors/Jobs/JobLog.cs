using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Jobs;

internal static partial class JobLog
{
    [LoggerMessage(5600, LogLevel.Error, "The background job {Job} failed and will be retried.")]
    public static partial void Failed(ILogger log, string job, Exception failure);

    [LoggerMessage(5601, LogLevel.Information, "The background job {Job} is waiting for the store: {Problem}")]
    public static partial void StoreUnavailable(ILogger log, string job, string problem);

    [LoggerMessage(5602, LogLevel.Information, "The background job {Job} has recovered.")]
    public static partial void Recovered(ILogger log, string job);
}
