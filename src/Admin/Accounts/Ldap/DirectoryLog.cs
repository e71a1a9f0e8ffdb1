namespace MailCluster.Admin.Accounts.Ldap;

internal static partial class DirectoryLog
{
    [LoggerMessage(
        4500, LogLevel.Information, "Synced the directory of tenant {Tenant}: {Changes}. Skipped: {Skipped}.")]
    public static partial void Synced(ILogger log, string tenant, SyncCounts changes, int skipped);

    [LoggerMessage(
        4501, LogLevel.Warning,
        "The directory of tenant {Tenant} was not synced. {Problem} See 'mailcluster directory show'.")]
    public static partial void NotSynced(ILogger log, string tenant, string problem);

    [LoggerMessage(
        4502, LogLevel.Warning,
        "The directory of tenant {Tenant} is unavailable, so its users' logins fail temporarily. {Problem}")]
    public static partial void Unavailable(ILogger log, string tenant, string problem);

    [LoggerMessage(4503, LogLevel.Information, "The directory of tenant {Tenant} checks passwords again.")]
    public static partial void Available(ILogger log, string tenant);

    [LoggerMessage(4504, LogLevel.Warning, "Could not run the scheduled directory syncs. Retrying in a minute.")]
    public static partial void ScheduleFailed(ILogger log, Exception failure);

    [LoggerMessage(4505, LogLevel.Error, "An unexpected error ended the directory sync of tenant {Tenant}.")]
    public static partial void Defect(ILogger log, Exception failure, string tenant);

    [LoggerMessage(4506, LogLevel.Information, "The login of {User} failed temporarily at the directory. {Problem}")]
    public static partial void BindFailed(ILogger log, string user, string problem);
}
