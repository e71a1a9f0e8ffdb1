using System.Globalization;
using System.Security.Cryptography;

namespace MailCluster.Storage.History;

/// <summary>
/// The counter values to continue from after a restore. They must exceed every id that was issued after the backup, and
/// those ids are unknown (invariant I4). All are therefore derived from the clock. To overtake them, a mailbox would
/// need a new folder every second (UIDVALIDITY) or a new message every microsecond (message number).
/// </summary>
/// <param name="History">The new history id. It contains the time, so that a later restore can read it.</param>
/// <param name="Seconds">The time of the restore, in seconds since 1970.</param>
internal readonly record struct AcceptedRestore(string History, long Seconds)
{
    /// <summary>A restore counts as at least this much later than the last one that the data directory saw.</summary>
    public const long SpacingSeconds = 60;

    /// <summary>Allows for the clocks of other nodes being ahead of this one.</summary>
    private const long ClockMarginSeconds = 3600;

    /// <summary>Tells a history id with a time from a random one.</summary>
    private const string Prefix = "acce97ed";

    private const int TimeDigits = 9;
    private const int Digits = 32;

    /// <summary>In seconds since 1970, as new folders count.</summary>
    public long UidValidity => Seconds + ClockMarginSeconds;

    public long MessageNumber =>
        Shared.MessageNumber.After(new(0), DateTimeOffset.FromUnixTimeSeconds(UidValidity)).Value;

    /// <summary>
    /// The next body id (the EMAILID of RFC 8474 §5.1, and the queue id) and spool id. It rises by 31,250 a second,
    /// which fits SQLite's 47 bits until the year 2162.
    /// </summary>
    public long BlockId => MessageNumber / 32;

    /// <summary>The last node incarnation. It rises by one a second.</summary>
    public long Incarnation => MessageNumber / 1_000_000;

    /// <summary>The version that all calendars and address books get, which makes older sync tokens invalid.</summary>
    public long CollectionVersion =>
        Actors.Collections.CollectionPlan.VersionAt(DateTimeOffset.FromUnixTimeSeconds(UidValidity));

    /// <param name="now">The latest time shown by any available clock.</param>
    /// <param name="remembered">The history id in the data directory, which survives a restore.</param>
    public static AcceptedRestore At(DateTimeOffset now, string? remembered)
    {
        var seconds = Math.Max(now.ToUnixTimeSeconds(), Parse(remembered)?.Seconds + SpacingSeconds ?? 0);
        var random = RandomNumberGenerator.GetHexString(Digits - Prefix.Length - TimeDigits, lowercase: true);
        return new(string.Create(CultureInfo.InvariantCulture, $"{Prefix}{seconds:x9}{random}"), seconds);
    }

    /// <summary>Returns null for the first history of a store, and for a restore by version 0.6.0 or older.</summary>
    public static AcceptedRestore? Parse(string? history) =>
        history is { Length: Digits } && history.StartsWith(Prefix, StringComparison.Ordinal) && long.TryParse(
            history.AsSpan(Prefix.Length, TimeDigits), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture,
            out var seconds) ? new(history, seconds) : null;
}
