using MailCluster.Actors.Storage;

namespace MailCluster.Actors.Scheduling;

/// <summary>The result of a scheduling message. The names are the values of a metric's label.</summary>
internal enum SchedulingResult
{
    Applied,
    Junk,
    Unverified,
    Invalid,
    Unsupported,

    /// <summary>The sender or the recipient is not the participant that the message concerns.</summary>
    Unauthorized,

    /// <summary>The calendar has no such event or instance.</summary>
    Unknown,
    Outdated,

    /// <summary>The calendar could not store the change, for example because of the quota.</summary>
    Failed,
}

/// <param name="Reason">The text for the message trace.</param>
internal record InvitationOutcome(SchedulingResult Result, string Reason);

/// <summary>Applies the calendar part of a message to its recipient's calendar.</summary>
internal interface IInvitationReceiver
{
    /// <summary>The From address must have been verified. A second call for the same row changes nothing.</summary>
    /// <exception cref="StoreUnavailableException">The row should be tried again later.</exception>
    ValueTask<InvitationOutcome> ApplyAsync(SpoolRow row);
}
