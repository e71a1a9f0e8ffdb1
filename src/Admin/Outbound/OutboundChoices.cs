using MailCluster.Actors.Feedback;
using MailCluster.Actors.Sending;
using MailCluster.Admin.Http.Document;
using MailCluster.Admin.Outbound.Dkim;
using MailCluster.Admin.Outbound.Feedback;
using MailCluster.Admin.Outbound.Queue;
using MailCluster.Admin.Outbound.SendingLimits;
using MailCluster.Admin.Outbound.Webhooks;
using MailCluster.Frontend.Admin;
using MailCluster.Storage.Stores.Outbound.Webhooks;

namespace MailCluster.Admin.Outbound;

/// <summary>The values of this subject's choices in the OpenAPI document.</summary>
internal static class OutboundChoices
{
    public static void AddTo(Choices choices)
    {
        choices.Property<DkimSettings>(settings => settings.Algorithms, DkimKeyring.Algorithms);
        choices.Property<SigningKeyView>(view => view.Algorithm, DkimKeyring.Algorithms);
        choices.Property<SigningKeyView>(view => view.State, Words.ConstantsOf(typeof(DkimKeyState)));
        choices.Property<ArrivedReportView>(view => view.Kind, Words.Of<ReportKind>());

        choices.Property<QueueDestinationView>(view => view.Kind, Words.ConstantsOf(typeof(DestinationTotal)));
        choices.Property<QueuedView>(view => view.Held, ["limit", "operator", "junk"]);

        string[] switchValues = [SendingSetting.On, SendingSetting.Off, SendingText.Inherit];
        choices.Property<SendingChange>(change => change.HideClientAddress, switchValues);
        choices.Property<SendingChange>(change => change.ArcSealing, switchValues);
        choices.Property<SendingValueView>(view => view.Name, SendingSetting.All.Select(setting => setting.Name));
        choices.Property<SendingValueView>(view => view.From, Words.Of<SendingLevel>(SendingText.Name));

        choices.Property<NewWebhook>(request => request.Events, WebhookOperations.EventTypes);
        choices.Property<WebhookView>(view => view.Events, WebhookOperations.EventTypes);
        choices.Property<WebhookEventView>(view => view.Type, [.. WebhookOperations.EventTypes, WebhookQueue.TestType]);
        choices.Property<WebhookEventView>(view => view.State, ["pending", "delivered", "failed"]);
    }
}
