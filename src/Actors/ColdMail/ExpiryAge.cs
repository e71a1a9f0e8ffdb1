using MailCluster.Shared.Mailboxes;

namespace MailCluster.Actors.ColdMail;

/// <summary>The age at which mail is old, and for which a folder must be unused before its caches expire.</summary>
/// <param name="Value">The setting Store.Objects.PackAfter. Zero turns expiry off.</param>
internal sealed record ExpiryAge(TimeSpan Value)
{
    public bool IsOn => Value > TimeSpan.Zero;

    /// <summary>The precision of a folder's last use, and the time between two passes of the expiry.</summary>
    public TimeSpan Step => TimeSpan.FromTicks(
        Math.Clamp(Value.Ticks / 4, TimeSpan.TicksPerSecond, TimeSpan.TicksPerDay));

    public ColdAge CutoffAt(DateTimeOffset now) => ColdAge.Before(now - Value);
}
