using MailCluster.Remote.Routing;

namespace MailCluster.Admin.Migration.OldMail;

/// <summary>The settings of the section "Import". docs/configuration.md describes them.</summary>
internal sealed record OldMailOptions : GuardOptions
{
    public OldMailOptions() => Timeout = TimeSpan.FromMinutes(2);

    public bool Enabled { get; init; }

    public TimeSpan FollowFor { get; init; } = TimeSpan.FromDays(7);

    public TimeSpan FollowInterval { get; init; } = TimeSpan.FromMinutes(15);

    public TimeSpan CopyTimeMax { get; init; } = TimeSpan.FromDays(30);

    public int RunningMax { get; init; } = 4;

    public int FoldersMax { get; init; } = 1000;

    public int MessagesMax { get; init; } = 1_000_000;

    public long MessageSizeMax { get; init; } = 150 * 1024 * 1024;

    public int FailedLoginsPerUser { get; init; } = 5;

    public int FailedLoginsPerTenant { get; init; } = 30;

    public int FailedLoginsPerServer { get; init; } = 300;
}
