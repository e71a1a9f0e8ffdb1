using System.Collections.Immutable;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Limits;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Sending;
using MailCluster.Actors.Sharing;
using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Cluster;
using MailCluster.Frontend.Edge.Accept;
using MailCluster.Frontend.Edge.Inspection;
using MailCluster.Frontend.Edge.JunkControl;
using MailCluster.Frontend.Edge.Sessions;
using MailCluster.Frontend.Edge.Tls;
using MailCluster.Frontend.Observability;
using MailCluster.Frontend.Options;
using MailCluster.Messages;
using MailCluster.Messages.Downgrading;
using MailCluster.Remote.Dns;
using MailCluster.Storage.Stores.SingleSignOn;

namespace MailCluster.Frontend.Edge;

/// <summary>The services that the protocol drivers use. There is one instance per node.</summary>
internal sealed class EdgeServices(
    IMailStore store,
    AccountDirectory directory,
    RecipientRoutes recipients,
    SendingPolicy sending,
    MailboxQuotas quotas,
    Logins logins,
    LoginWatch loginWatch,
    UsersWithoutKeys withoutKeys,
    ProviderUse providers,
    SourceLimits limits,
    ResourceWatch resources,
    OverloadGate overload,
    MessageAcceptor acceptor,
    Maildrops maildrops,
    SurrogateMaildrops surrogates,
    ShortestRetention retention,
    CertificateCache certificates,
    EdgeMetrics metrics,
    MailClusterOptions options,
    TimeProvider time,
    ILogger<EdgeServices> log,
    MailTrace trace,
    FailedLogins failedLogins,
    OpenFolders folders,
    MessageCache messages,
    TextIndexer indexer,
    ClientNames clientNames,
    NodeStatus status,
    IncomingPolicy policy,
    FeedbackEdge feedback,
    ISieveScripts sieveScripts,
    AccessDependencies access,
    ClusterNode? cluster = null)
{
    private readonly ImmutableArray<string> _ownName = [options.Node.Name];

    public AccountDirectory Directory => directory;

    /// <summary>Resolves recipients to local mailboxes and remote addresses.</summary>
    public RecipientRoutes Recipients => recipients;

    public SendingPolicy Sending => sending;

    public ClientNames ClientNames => clientNames;

    public IncomingPolicy Policy => policy;

    public FeedbackEdge Feedback => feedback;

    public bool IsSingleNode => cluster is null;

    public FailedLogins FailedLogins => failedLogins;

    public NodeStatus Status => status;

    public ISieveScripts SieveScripts => sieveScripts;

    public AccessDependencies Access => access;

    public bool AppliesInvitations => options.Dav.Enabled;

    public MailboxQuotas Quotas => quotas;

    public Logins Logins => logins;

    public LoginWatch LoginWatch => loginWatch;

    /// <summary>The users without SCRAM credentials. While there are any, their listeners do not offer SCRAM.</summary>
    public UsersWithoutKeys WithoutKeys => withoutKeys;

    public ProviderUse Providers => providers;

    public SourceLimits Limits => limits;

    public ResourceWatch Resources => resources;

    public OverloadGate Overload => overload;

    public MessageAcceptor Acceptor => acceptor;

    public FolderSetup FolderSetup { get; } = new(folders);

    public Maildrops Maildrops => maildrops;

    /// <summary>Used by IMAP sessions.</summary>
    public MessageCache Messages => messages;

    public ITenantStore Tenants => store.Tenants;

    /// <inheritdoc cref="Messages"/>
    public MessageSearch Search { get; } = new(store.Bodies, messages, store.TextIndex, indexer, log);

    /// <summary>Downgrades messages for POP3 clients that have not sent UTF8.</summary>
    public SurrogateMaildrops Surrogates => surrogates;

    public ShortestRetention Retention => retention;

    /// <summary>True while the store is unavailable for both reads and writes.</summary>
    public bool IsStoreUnavailable => store.IsAway;

    public IBodyStore Bodies => store.Bodies;

    public CertificateCache Certificates => certificates;

    public EdgeMetrics Metrics => metrics;

    public MailTrace Trace => trace;

    public TimeProvider Time => time;

    public ILogger Log { get; } = log;

    /// <summary>The names of all our nodes, to count our own Received headers (OXSMTP-EV-06).</summary>
    public ImmutableArray<string> NodeNames => cluster?.Names ?? _ownName;

    public TransferBuffers Buffers { get; } = new(cluster is null ? 0 : TransferBuffers.PerClusterNode);

    public BodyStaging NewStaging() => new(store.Bodies, store.Committer) { MayBeLocal = true, Buffers = Buffers };
}
