using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Smtp;

namespace MailCluster.Actors.Outbound.Reports;

/// <summary>One recipient's copy of which its sender may hear.</summary>
/// <param name="Host">The host that replied last; empty: ours.</param>
internal sealed record ReportedCopy(SpoolRow Row, string Host, RemoteReply Reply)
{
    public ReportWishes Wishes => Row.Envelope.Wishes;
}

/// <summary>A report with its copies, for the unit that writes down what it reports.</summary>
/// <param name="Operations">None: nobody is to hear of it.</param>
/// <param name="Rows">The report's rows, to announce to their homes after the commit.</param>
internal sealed record ReportMail(ImmutableArray<StoreOperation> Operations, ImmutableArray<SpoolRow> Rows)
{
    public static readonly ReportMail None = new([], []);
}
