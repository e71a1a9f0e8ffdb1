namespace MailCluster.Shared.Limits;

/// <summary>
/// A leaky-bucket count of failures, which are forgotten one by one at a fixed rate. It is stored as one timestamp.
/// </summary>
/// <param name="ForgottenAt">The time at which the count reaches zero, in the same unit as <c>now</c>.</param>
public readonly record struct FailureLevel(long ForgottenAt)
{
    /// <param name="each">How long it takes to forget one; at least 1.</param>
    public int At(long now, long each) =>
        ForgottenAt <= now ? 0 : (int)Math.Min((ForgottenAt - now + each - 1) / each, int.MaxValue);

    /// <summary>
    /// Adds a failure. The count is capped at <paramref name="most"/>, which bounds how long a burst is remembered.
    /// </summary>
    public FailureLevel Add(long now, long each, int most) =>
        new(Math.Min(Math.Max(ForgottenAt, now) + each, now + (each * most)));
}
