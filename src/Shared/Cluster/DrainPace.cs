namespace MailCluster.Shared.Cluster;

/// <summary>Spreads a drain's dismissals over time, so that the clients do not all log in elsewhere at once.</summary>
internal static class DrainPace
{
    /// <summary>Any node handles this many logins a second, so a small drain need not be slower.</summary>
    private const double PerSecondMin = 50;

    private const double SecondsMax = 60;

    /// <summary>Returns how many of the sessions should have been dismissed by now.</summary>
    /// <param name="timeout">The drain's time limit. Its second half is left for commands to finish.</param>
    public static int Due(int sessions, TimeSpan elapsed, TimeSpan timeout)
    {
        var seconds = Math.Min(sessions / PerSecondMin, Math.Min(SecondsMax, timeout.TotalSeconds / 2));
        return elapsed.TotalSeconds >= seconds ? sessions : (int)(sessions * elapsed.TotalSeconds / seconds);
    }
}
