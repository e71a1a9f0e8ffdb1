using System.Runtime.CompilerServices;
using Akka.Actor;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Delivery;

public sealed partial class MessageAcceptor
{
    [Obsolete(Superseded.AsksParameter)]
    [OverloadResolutionPriority(-1)]
    public MessageAcceptor(
        MailboxRegion region, Spool spool, IBodyStore bodies, DeliveryOptions options, TimeProvider time,
        DeliveryMetrics metrics, ILoggerFactory log, ShardAsks? asks = null, MailTrace? trace = null,
        DeliveryAnswers? answers = null)
        : this(region, spool, bodies, options, time, metrics, log, trace, answers) => _ = asks;
}

public sealed partial class MessageImporter
{
    [Obsolete(Superseded.AsksParameter)]
    [OverloadResolutionPriority(-1)]
    public MessageImporter(
        MailboxRegion region, IMailboxStore store, DeliveryOptions options, TimeProvider time, DeliveryMetrics metrics,
        ShardAsks? asks = null, OpenFolders? folders = null)
        : this(region, store, options, time, metrics, folders) => _ = asks;
}

public sealed partial class Spool
{
    [Obsolete(Superseded.AsksParameter)]
    [OverloadResolutionPriority(-1)]
    public Spool(
        ActorSystem system, MailboxRegion region, ISpoolStore store, SpoolOptions options, SpoolMetrics metrics,
        ILoggerFactory log, ShardAsks? asks = null, MailTrace? trace = null, ElsewhereRows? elsewhere = null,
        SenderReports? reports = null)
        : this(system, region, store, options, metrics, log, trace, elsewhere, reports) => _ = asks;
}
