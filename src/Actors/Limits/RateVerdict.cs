namespace MailCluster.Actors.Limits;

/// <summary>May this message be taken (OXSMTP-EV-08)?</summary>
public enum RateVerdict
{
    /// <summary>The message is allowed and counts towards the rate.</summary>
    Taken,

    /// <summary>The rate is used up; the message is refused and not counted.</summary>
    Exceeded,

    /// <summary>The home did not answer in time; it may count all the same.</summary>
    Unreachable,
}
