using MailCluster.Actors.Runtime;
using MailCluster.Actors.Scheduling;
using MailCluster.Actors.Sending;
using MailCluster.Actors.Sieve;
using MailCluster.Admin.Accounts.Ldap;
using MailCluster.Admin.Filters.Quarantine;
using MailCluster.Admin.Maintenance.Restores;
using MailCluster.Admin.Migration.Exports;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Outbound.Dkim;
using MailCluster.Cluster;
using MailCluster.Frontend.Certificates;
using MailCluster.Frontend.Edge;
using MailCluster.Frontend.Edge.Accept;
using MailCluster.Frontend.Edge.Inspection;
using MailCluster.Frontend.Edge.Sessions;
using MailCluster.Frontend.Edge.Tls;
using MailCluster.Frontend.Observability;
using MailCluster.Frontend.Sasl;
using MailCluster.Intake;
using MailCluster.Intake.JunkControl;
using MailCluster.Intake.SingleSignOn;
using MailCluster.Messages;
using MailCluster.Remote.BlockLists;
using MailCluster.Remote.RelayDomains;
using MailCluster.Remote.Signing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace MailCluster.Frontend.Tests.Observability;

public sealed class LogCategoryTests
{
    [Theory]
    [InlineData(typeof(AcmeService), "Frontend.Certificates.AcmeService")]
    [InlineData(typeof(BindingInspectors), "Frontend.Edge.Inspection.BindingInspectors")]
    [InlineData(typeof(CertificateCache), "Frontend.Edge.Tls.CertificateCache")]
    [InlineData(typeof(CertificateSteps), "Frontend.Certificates.CertificateSteps")]
    [InlineData(typeof(CertificateWatch), "Frontend.Observability.CertificateWatch")]
    [InlineData(typeof(CertificateWorker), "Frontend.Certificates.CertificateWorker")]
    [InlineData(typeof(Connections), "Frontend.Edge.Connections")]
    [InlineData(typeof(DeliveryFilters), "Actors.Sieve.DeliveryFilters")]
    [InlineData(typeof(DirectoryLogins), "Frontend.Admin.DirectoryLogins")]
    [InlineData(typeof(DirectorySchedule), "Frontend.Admin.DirectorySchedule")]
    [InlineData(typeof(DirectorySync), "Frontend.Admin.DirectorySync")]
    [InlineData(typeof(DkimRotation), "Frontend.Admin.DkimRotation")]
    [InlineData(typeof(DnsLists), "Remote.Lists.DnsLists")]
    [InlineData(typeof(EdgeDrain), "Frontend.Edge.EdgeDrain")]
    [InlineData(typeof(EdgeServices), "Frontend.Edge.EdgeServices")]
    [InlineData(typeof(ExportResult), "Frontend.Admin.ExportResult")]
    [InlineData(typeof(ForwardingBudgets), "Actors.Sending.ForwardingBudgets")]
    [InlineData(typeof(Greylist), "Frontend.Edge.Policy.Greylist")]
    [InlineData(typeof(JunkExpiry), "Frontend.Admin.JunkExpiry")]
    [InlineData(typeof(LoginWatch), "Frontend.Edge.Sessions.LoginWatch")]
    [InlineData(typeof(Logins), "Frontend.Edge.Sessions.Logins")]
    [InlineData(typeof(MailEdges), "Frontend.Edge.MailEdges")]
    [InlineData(typeof(MailIntake), "Frontend.Edge.EdgeServices")]
    [InlineData(typeof(MailTransport), "Frontend.Edge.Accept.MailTransport")]
    [InlineData(typeof(NodeLinks), "Frontend.Cluster.NodeLinks")]
    [InlineData(typeof(NodeQuestions), "Frontend.Admin.NodeQuestions")]
    [InlineData(typeof(OutgoingMail), "Remote.Signing.OutgoingMail")]
    [InlineData(typeof(OverloadGate), "Frontend.Edge.Accept.OverloadGate")]
    [InlineData(typeof(PrometheusExporter), "Frontend.Observability.PrometheusExporter")]
    [InlineData(typeof(ProviderClients), "Frontend.Admin.ProviderClients")]
    [InlineData(typeof(RelayRecipients), "Remote.Relay.RelayRecipients")]
    [InlineData(typeof(RenewalInformation), "Frontend.Certificates.RenewalInformation")]
    [InlineData(typeof(ResourceWatch), "Frontend.Observability.ResourceWatch")]
    [InlineData(typeof(RestoreJobs), "Frontend.Admin.RestoreJobs")]
    [InlineData(typeof(SaslOffer), "Frontend.Sasl.SaslOffer")]
    [InlineData(typeof(SecurityContexts), "Frontend.Sasl.SecurityContexts")]
    [InlineData(typeof(SortedDelivery), "Frontend.Edge.Policy.SortedDelivery")]
    [InlineData(typeof(SpooledFilters), "Actors.Sieve.SpooledFilters")]
    [InlineData(typeof(SpooledInvitations), "Actors.Scheduling.SpooledInvitations")]
    [InlineData(typeof(StoredCertificates), "Frontend.Edge.Tls.StoredCertificates")]
    [InlineData(typeof(TextIndexer), "Messages.TextIndexer")]
    [InlineData(typeof(UnsentMailWatch), "Frontend.Observability.UnsentMailWatch")]
    public void A_type_logs_under_its_released_category(Type type, string category)
    {
        using var loggers = new RecordingFactory();

        _ = Activator.CreateInstance(typeof(CategoryLogger<>).MakeGenericType(type), loggers);

        Assert.Equal($"MailCluster.{category}", loggers.Category);
    }

    [Fact]
    public async Task The_services_of_a_node_get_loggers_with_released_categories()
    {
        await using var node = new RunningNode();
        await node.InitializeAsync();

        Assert.IsType<CategoryLogger<DirectorySync>>(node.Node.Services.GetRequiredService<ILogger<DirectorySync>>());
    }

    private sealed class RecordingFactory : ILoggerFactory
    {
        public string? Category { get; private set; }

        public ILogger CreateLogger(string categoryName)
        {
            Category = categoryName;
            return NullLogger.Instance;
        }

        public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

        public void Dispose()
        {
        }
    }
}
