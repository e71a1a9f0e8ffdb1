namespace MailCluster.Actors.Limits;

/// <summary>Settings for delaying and refusing logins after failures (decision 10).</summary>
public sealed record LogonLimitOptions
{
    /// <summary>
    /// Failures allowed from one client address within <see cref="Window"/>; null disables the count. The default of
    /// 100 lets a hundred users behind one address each mistype once.
    /// </summary>
    public int? FailuresPerSource { get; init; } = 100;

    /// <summary>
    /// Failures allowed for one login name within <see cref="Window"/>; null disables the count. Each address with a
    /// recent successful login has its own count, and all other addresses share one. Default 50.
    /// </summary>
    public int? FailuresPerUser { get; init; } = 50;

    /// <summary>
    /// Time over which the allowed failures are forgotten, one by one. Default 10 minutes, so that a refused client
    /// waits seconds for the next attempt, not an hour.
    /// </summary>
    public TimeSpan Window { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>
    /// Failures allowed before delays start. Default 5, enough for a person trying to recall a password.
    /// </summary>
    public int FreeFailures { get; init; } = 5;

    /// <summary>The first delay after the free failures. Each further failure doubles it. Default 250 ms.</summary>
    public TimeSpan FirstDelay { get; init; } = TimeSpan.FromMilliseconds(250);

    /// <summary>The longest delay. Default 5 s, the same as the tarpit.</summary>
    public TimeSpan MaxDelay { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How long a successful login of a name from an address is remembered. Default one day.</summary>
    public TimeSpan KnownLifetime { get; init; } = TimeSpan.FromDays(1);

    /// <summary>
    /// Maximum addresses and names with failures, 60 bytes each. The oldest is evicted. Default 1,000,000.
    /// </summary>
    public int FailingMax { get; init; } = 1_000_000;

    /// <summary>
    /// Maximum remembered pairs of name and address, 68 bytes each. The oldest is evicted. Default 250,000.
    /// </summary>
    public int KnownMax { get; init; } = 250_000;
}
