namespace MailCluster.Actors.Limits;

/// <summary>The result of checking a message against its rate limit (OXSMTP-EV-08).</summary>
public enum RateVerdict
{
    /// <summary>The message is allowed and counts towards the rate.</summary>
    Taken,

    /// <summary>The rate is used up; the message is refused and not counted.</summary>
    Exceeded,

    /// <summary>The limit could not be checked in time. The message may still have been counted.</summary>
    Unreachable,
}
