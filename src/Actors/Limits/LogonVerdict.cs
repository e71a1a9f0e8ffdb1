namespace MailCluster.Actors.Limits;

/// <summary>Says whether a login attempt is delayed or refused because of earlier failures.</summary>
/// <param name="Delay">How long to wait before anything else is done.</param>
/// <param name="IsRefused">If true, the attempt fails temporarily after the delay, without a password check.</param>
/// <param name="IsKnown">
/// True if the name recently logged in from this address. Only its own failures from this address then count.
/// </param>
public readonly record struct LogonVerdict(TimeSpan Delay, bool IsRefused, bool IsKnown)
{
    /// <summary>No delay and no refusal: the usual verdict.</summary>
    public static readonly LogonVerdict Free;

    /// <summary>
    /// True if a success need not be recorded, because a recent one is and no failure counts. Equality ignores it.
    /// </summary>
    internal bool IsSuccessRecorded { get; init; }

    public bool Equals(LogonVerdict other) =>
        (Delay, IsRefused, IsKnown) == (other.Delay, other.IsRefused, other.IsKnown);

    public override int GetHashCode() => (Delay, IsRefused, IsKnown).GetHashCode();

    internal LogonVerdict Or(LogonVerdict other) =>
        new(Delay > other.Delay ? Delay : other.Delay, IsRefused || other.IsRefused, IsKnown);
}
