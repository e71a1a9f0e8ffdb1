using System.Collections.Immutable;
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

/// <summary>A DSN that is ready to be committed together with the result that it reports.</summary>
/// <param name="Operations">The writes that queue the DSN. Empty if no DSN is to be sent.</param>
/// <param name="Rows">The DSN's spool rows, which must be announced to their owning nodes after the commit.</param>
internal sealed record ReportMail(ImmutableArray<StoreOperation> Operations, ImmutableArray<SpoolRow> Rows)
{
    public static readonly ReportMail None = new([], []);
}
