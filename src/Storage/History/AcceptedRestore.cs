namespace MailCluster.Storage.History;

/// <summary>
/// The counter values to continue from after a restore. They must exceed every id that was issued after the backup, and
/// those ids are unknown (invariant I4). Both counters are therefore derived from the clock. To overtake them, a
/// mailbox would need a new folder every second (UIDVALIDITY) or a new message every microsecond (message number).
/// </summary>
/// <param name="UidValidity">In seconds since 1970, as new folders count.</param>
internal readonly record struct AcceptedRestore(long MessageNumber, long UidValidity, string History)
{
    /// <summary>Allows for the clocks of other nodes being ahead of this one.</summary>
    private static readonly TimeSpan ClockMargin = TimeSpan.FromHours(1);

    /// <summary>The version that all calendars and address books get, which makes older sync tokens invalid.</summary>
    public long CollectionVersion =>
        Actors.Collections.CollectionPlan.VersionAt(DateTimeOffset.FromUnixTimeSeconds(UidValidity));

    /// <param name="now">The latest time shown by any available clock.</param>
    public static AcceptedRestore At(DateTimeOffset now)
    {
        var ahead = now + ClockMargin;
        return new(
            Shared.MessageNumber.After(new(0), ahead).Value, ahead.ToUnixTimeSeconds(), Guid.NewGuid().ToString("N"));
    }
}
