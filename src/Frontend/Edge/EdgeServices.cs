using System.Collections.Immutable;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.ColdMail;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Diagnosis;
using MailCluster.Actors.Limits;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Mailboxes.Access;
using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Cluster;
using MailCluster.Frontend.Edge.Accept;
using MailCluster.Frontend.Edge.Diagnosis;
using MailCluster.Frontend.Edge.Doors;
using MailCluster.Frontend.Edge.Sessions;
using MailCluster.Frontend.Edge.Tls;
using MailCluster.Frontend.Observability;
using MailCluster.Frontend.Options;
using MailCluster.Intake;
using MailCluster.Messages;
using MailCluster.Messages.Downgrading;
using MailCluster.Storage.Stores.Access.SingleSignOn;
using MailCluster.Storage.Stores.Migration;

namespace MailCluster.Frontend.Edge;

/// <summary>The services that all protocols use, and those of each one. There is one instance per node.</summary>
internal sealed record EdgeServices(
    SmtpDependencies Smtp, Pop3Dependencies Pop3, ImapDependencies Imap, SieveDependencies Sieve,
    LoginDependencies Login, IMailStore Store, SourceLimits Limits, CertificateCache Certificates, EdgeMetrics Metrics,
    MailTrace Trace, DiagnosisDependencies Diagnosis, DoorDependencies Doors, TimeProvider Time,
    ILogger<EdgeServices> Log)
{
    public bool IsSingleNode => Smtp.Cluster is null;

    public IBodyStore Bodies => Store.Bodies;

    public TransferBuffers Buffers { get; } = new(Smtp.Cluster is null ? 0 : TransferBuffers.PerClusterNode);

    public BodyStaging NewStaging() => new(Store.Bodies, Store.Committer) { MayBeLocal = true, Buffers = Buffers };
}

internal sealed record SmtpDependencies(
    MailIntake Intake, ResourceWatch Resources, OverloadGate Overload, NodeStatus Status, MailClusterOptions Options,
    ClusterNode? Cluster = null)
{
    /// <summary>The names of all our nodes, to count our own Received headers (OXSMTP-EV-06).</summary>
    public ImmutableArray<string> NodeNames { get => Cluster?.Names ?? field; } = [Options.Node.Name];
}

/// <param name="Surrogates">Downgrades messages for clients that have not sent UTF8.</param>
internal sealed record Pop3Dependencies(
    Maildrops Maildrops, SurrogateMaildrops Surrogates, ShortestRetention Retention);

internal sealed record ImapDependencies(
    AccessDependencies Access, MessageCache Messages, IMailStore Store, TextIndexer Indexer, FolderUses Uses,
    ILogger<EdgeServices> Log)
{
    public MessageSearch Search { get; } = new(Store.Bodies, Messages, Store.TextIndex, Indexer, Log);
}

internal sealed record SieveDependencies(ISieveScripts Scripts, AccountDirectory Directory);

/// <param name="Logins">It is a function, so that a host without doors creates none of it.</param>
internal sealed record DoorDependencies(DoorUse Use, Func<DoorLogins> Logins, DoorMetrics Metrics, BusyUsers Busy);

/// <param name="WithoutKeys">While any user lacks SCRAM credentials, that user's listeners do not offer SCRAM.</param>
internal sealed record LoginDependencies(
    Logins Logins, LoginWatch Watch, FailedLogins Failures, UsersWithoutKeys WithoutKeys, ProviderUse Providers);
