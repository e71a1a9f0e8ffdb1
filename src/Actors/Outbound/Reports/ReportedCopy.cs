using MailCluster.Actors.Storage;
using MailCluster.Shared.Smtp;

namespace MailCluster.Actors.Outbound.Reports;

/// <summary>One recipient's copy of a message and its delivery result, as input for a DSN.</summary>
/// <param name="Host">The server that replied last, or empty if the result is local.</param>
internal sealed record ReportedCopy(SpoolRow Row, string Host, RemoteReply Reply)
{
    public ReportWishes DsnOptions => Row.Envelope.Wishes;

    /// <inheritdoc cref="TransferEnd.Answered.Note"/>
    public string? Note { get; init; }
}
