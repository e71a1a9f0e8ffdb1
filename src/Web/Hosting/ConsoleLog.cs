namespace MailCluster.Web.Hosting;

internal static partial class ConsoleLog
{
    [LoggerMessage(4200, LogLevel.Error, "The console page {Page} failed.")]
    public static partial void PageFailed(ILogger log, string page, Exception failure);

    [LoggerMessage(
        4201, LogLevel.Warning, "Could not read Console.LogoFile: {Problem} The built-in logo is shown instead.")]
    public static partial void LogoUnreadable(ILogger log, string problem);
}
