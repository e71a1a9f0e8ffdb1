using MailCluster.Admin.Migration.OldMail;

namespace MailCluster.Frontend.Options;

/// <summary>Reads the section "Import".</summary>
internal static class OldMailSettings
{
    private static readonly OldMailOptions Preset = new();
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    public static OldMailOptions Read(OptionReader reader) => new()
    {
        Enabled = reader.Flag("Enabled", false,
            "Lets users and tenants import their old mail. The nodes then connect to IMAP servers that they name."),
        AllowedNetworks = reader.Networks("AllowedNetworks", [], "The internal networks that imports may reach."),
        DeniedNetworks = reader.Networks("DeniedNetworks", [],
            "The public networks that imports may not reach, such as those of your other servers."),
        Timeout = reader.Duration("Timeout", Preset.Timeout, Second, TimeSpan.FromMinutes(10),
            "How long the old server has for one answer, which can have several megabytes."),

        // Both times together must stay below the 90 days for which the marks of an import are kept.
        FollowFor = reader.Duration("FollowFor", Preset.FollowFor, TimeSpan.Zero, TimeSpan.FromDays(30),
            "How long new mail is fetched after the first copy. Then the password is deleted."),
        FollowInterval = reader.Duration("FollowInterval", Preset.FollowInterval, Second, TimeSpan.FromDays(1),
            "How often new mail is fetched, and a paused import tries again."),
        CopyTimeMax = reader.Duration("CopyTimeMax", Preset.CopyTimeMax, Second, TimeSpan.FromDays(50),
            "An import ends if its first copy is not complete after this time."),
        RunningMax = reader.Number("RunningMax", Preset.RunningMax, 1, 64,
            "The imports that copy at the same time in the cluster. One tenant gets at most half, rounded up."),
        FoldersMax = reader.Number("FoldersMax", Preset.FoldersMax, 1, 5000,
            "An old mailbox with more folders is refused."),
        MessagesMax = reader.Number("MessagesMax", Preset.MessagesMax, 1, 100_000_000,
            "An import ends after this many messages. A Gmail message counts once for each label."),
        MessageSizeMax = reader.Size("MessageSizeMax", Preset.MessageSizeMax, 1024, 1024 * 1024 * 1024,
            "Larger messages are skipped. Those above 4 MiB pass through the temporary directory."),
        FailedLoginsPerUser = reader.Number("FailedLoginsPerUser", Preset.FailedLoginsPerUser, 1, 1_000_000,
            "The failed connections and logins to old servers that one user may cause in an hour."),
        FailedLoginsPerTenant = reader.Number("FailedLoginsPerTenant", Preset.FailedLoginsPerTenant, 1, 1_000_000,
            "The failed connections and logins to old servers that one tenant may cause in an hour."),
        FailedLoginsPerServer = reader.Number("FailedLoginsPerServer", Preset.FailedLoginsPerServer, 1, 1_000_000,
            "The failed logins that one IP address gets from all tenants in an hour."),
    };
}
