using MailCluster.Actors.Diagnosis;
using MailCluster.Actors.Diagnosis.Timing;
using MailCluster.Admin.Access;
using MailCluster.Admin.Diagnosis.Activity;
using MailCluster.Admin.Diagnosis.MessageTrace;
using MailCluster.Admin.Diagnosis.ProtocolLogging;
using MailCluster.Admin.Diagnosis.Top;
using MailCluster.Admin.Http.Document;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Diagnosis.MessageTrace;

namespace MailCluster.Admin.Diagnosis;

/// <summary>The values of this subject's choices in the OpenAPI document.</summary>
internal static class DiagnosisChoices
{
    public static void AddTo(Choices choices)
    {
        choices.Property<TraceView>(view => view.Event, [.. TraceOperations.EventNames, TraceOperations.UnknownEvent]);
        choices.Parameter("event", TraceOperations.EventNames, "listTrace");
        choices.Property<TracedCopyView>(view => view.Outcome, Words.Of<DeliveryOutcome>());
        choices.Property<ProtocolLineView>(view => view.Kind, ["client", "server", "note"]);

        string[] protocols = [.. AccessChoices.SessionProtocols, "dav"];
        choices.Property<RecentLoginView>(view => view.Protocol, [.. protocols, "console"]);
        choices.Property<RunningView>(view => view.Protocol, protocols);
        choices.Property<RunningView>(view => view.Cause, Words.Of<WaitKind>(kind => kind.Name()));
        choices.Parameter("by", Words.Of<BusyOrder>(), "listBusiest");
    }
}
