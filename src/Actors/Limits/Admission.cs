using MailCluster.Shared;

namespace MailCluster.Actors.Limits;

/// <summary>The result of checking a new connection against its connection limit.</summary>
public enum Admission
{
    /// <summary>
    /// The connection holds a permit. Release it with <see cref="SourceLimits.Release(string, SourceKey, long)"/>.
    /// </summary>
    Admitted,

    /// <summary>
    /// Like <see cref="Admitted"/>, but a tarpit delay from an earlier connection is pending (OXSMTP-EV-19).
    /// </summary>
    AdmittedOwing,

    /// <summary>The client has reached its connection limit (OXSMTP-EV-16). No permit is held.</summary>
    TooMany,

    /// <summary>
    /// The limit could not be checked in time. No connection permit is held, and WhenLimitHomeUnreachable applies.
    /// </summary>
    Unreachable,
}
