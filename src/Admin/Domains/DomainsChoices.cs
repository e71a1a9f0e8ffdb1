using MailCluster.Actors.JunkControl;
using MailCluster.Admin.Domains.Certificates;
using MailCluster.Admin.Domains.ClientDiscovery;
using MailCluster.Admin.Domains.DnsPublishing;
using MailCluster.Admin.Domains.DnsRecords;
using MailCluster.Admin.Domains.DomainSetups;
using MailCluster.Admin.Domains.HostedRouting;
using MailCluster.Admin.Domains.RelayDomains;
using MailCluster.Admin.Http.Document;
using MailCluster.Frontend.Admin;
using MailCluster.Remote.Publishing;
using MailCluster.Remote.RelayDomains;
using MailCluster.Remote.Signing;
using MailCluster.Shared.Sending;

namespace MailCluster.Admin.Domains;

/// <summary>The values of this subject's choices in the OpenAPI document.</summary>
internal static class DomainsChoices
{
    public static void AddTo(Choices choices)
    {
        choices.Property<CertificateNameView>(view => view.State, Words.ConstantsOf(typeof(CertificateStates)));
        choices.Property<ClientServerView>(
            view => view.Protocol, Words.Of<ClientProtocol>(protocol => protocol.ToString().ToUpperInvariant()));
        choices.Property<ClientServerView>(view => view.Security, ["SSL/TLS", "STARTTLS", "none"]);

        string[] mtaStsModes = ["testing", "enforce", "none"];
        choices.Property<MtaStsRequest>(request => request.Mode, mtaStsModes);
        choices.Property<MtaStsView>(view => view.Mode, mtaStsModes);

        string[] recordTypes = ["MX", "TXT", "SRV", "CNAME"];
        choices.Property<DomainRecordView>(view => view.Type, recordTypes);
        choices.Property<DomainRecordView>(view => view.State, Words.Of<RecordState>());
        choices.Property<DomainRecordView>(view => view.Purpose, Words.ConstantsOf(typeof(RecordPurpose)));
        choices.Property<MxStateView>(view => view.State, Words.Of(except: [RecordState.Right, RecordState.Unknown]));
        choices.Property<RecordChangeView>(view => view.Type, recordTypes);
        choices.Property<RecordChangeView>(view => view.Replace, RecordGroup.All);
        choices.Property<PublishingRequest>(request => request.Replace, RecordGroup.All);
        choices.Property<NewNameServer>(request => request.Algorithm, TsigKey.Algorithms);
        choices.Property<NameServerView>(view => view.Algorithm, TsigKey.Algorithms);

        var stepStates = Words.ConstantsOf(typeof(StepState), StepState.Forms);
        choices.Property<SetupStepView>(view => view.Name, SetupSteps.All);
        choices.Property<SetupStepView>(view => view.State, stepStates);
        choices.Property<OldMailRequest>(request => request.State, stepStates);
        choices.Property<DomainSetupView>(view => view.Step, [.. SetupSteps.All, SetupSteps.Finished]);
        choices.Property<StuckDomainView>(view => view.Step, SetupSteps.All);
        choices.Parameter("step", SetupSteps.All, "listStuckDomains");

        var routings = Words.Of(RoutingChoices.NameOf, DomainRouting.Unset);
        choices.Property<RoutingRequest>(request => request.Routing, routings);
        choices.Property<RoutingView>(view => view.Routing, routings);
        choices.Property<RoutingView>(view => view.Delivery, ["local", "mx", "deferred"]);
        choices.Property<RoutingView>(view => view.ChosenBy, [RoutingView.ByHost, RoutingView.ByTenant]);

        choices.Property<RelayRequest>(request => request.Tls, Words.Of<RelayTls>());
        choices.Property<RelayView>(view => view.Tls, Words.Of<RelayTls>());
        choices.Property<RelayTestView>(view => view.State, Words.Of<ProbeResult>());
    }
}
