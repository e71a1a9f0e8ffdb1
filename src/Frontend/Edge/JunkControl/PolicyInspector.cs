using MailCluster.Frontend.Edge.Inspection;

namespace MailCluster.Frontend.Edge.JunkControl;

/// <summary>The last inspector of a message that the incoming policy concerns.</summary>
/// <param name="passes">How often the message has been through this cluster before.</param>
internal sealed class PolicyInspector(JunkSorter sorter, IncomingClient? client, int passes) : IMessageInspector
{
    public ValueTask<InspectionVerdict> InspectAsync(ArrivedMessage message, CancellationToken cancellationToken) =>
        sorter.SortAsync(message, client ?? new(message.Client.Address), passes, cancellationToken);
}
