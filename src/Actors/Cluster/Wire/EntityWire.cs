using System.Runtime.Serialization;
using Akka.Actor;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Limits;
using MailCluster.Actors.Mailboxes;
using Kind = MailCluster.Actors.Cluster.Wire.Body.KindOneofCase;

namespace MailCluster.Actors.Cluster.Wire;

/// <summary>
/// Converts the actors' messages to and from a <see cref="Body"/>. A message that is a Protobuf class already is used
/// as it is.
/// </summary>
internal static class EntityWire
{
    public static Body Write(object message, ISourceRefSerializer streams) => message switch
    {
        Status.Failure { Cause: AskFailedException { Why: AskFailure.NotHere } } => new() { NotHere = true },
        Status.Failure failed =>
            new() { Failure = FailureOf((failed.Cause as AskFailedException)?.Why ?? AskFailure.Failed) },
        DeliverMessage deliver => new() { DeliverMessage = deliver },
        MessageDelivered delivered => new() { MessageDelivered = delivered },
        ImportMessage import => new() { ImportMessage = import },
        MessageImported imported => new() { MessageImported = imported },
        ChangeMailbox part => new() { ChangePart = part },
        CollectionPart part => new() { ChangeCollections = part },
        CollectionResult result => new() { CollectionsChanged = CollectionWire.Write(result) },
        WatchMailbox watch => new() { WatchMailbox = watch },
        MailboxHasChanged changed => new() { MailboxHasChanged = changed },
        RenewWatches renewals => new() { RenewWatches = renewals },
        WatchesRenewed renewed => new() { WatchesRenewed = renewed },
        WatchEnded ended => new() { WatchEnded = ended },
        SpoolArrived arrived => new() { SpoolArrived = arrived },
        SpoolEnded ended => new() { SpoolEnded = ended },
        OutboundArrived arrived => new() { OutboundArrived = arrived },
        RunTransfer run => new() { RunTransfer = run },
        TransferQuery query => new() { TransferQuery = query },
        TransferState state => new() { TransferState = state },
        HeldPermitsReport report => new() { PermitReport = report },
        ReportRequest wanted => new() { WantPermits = wanted },
        PlaceFreed freed => new() { PlaceFreed = freed },

        // The region passes on a request of a newer version, with the fields that this version does not know.
        Body unknown => unknown,
        _ => SourceWire.Write(message) ?? MailboxWire.Write(message, streams)
            ?? throw new SerializationException($"{message.GetType()} cannot be sent between nodes."),
    };

    /// <summary>Returns the body itself if a newer version has sent a kind that this one does not know.</summary>
    public static object Read(Body body, ISourceRefSerializer streams) => body.KindCase switch
    {
        Kind.NotHere => new Status.Failure(new AskFailedException(AskFailure.NotHere)),
        Kind.Failure => new Status.Failure(new AskFailedException(ReasonOf(body.Failure))),
        Kind.DeliverMessage => body.DeliverMessage,
        Kind.MessageDelivered => body.MessageDelivered,
        Kind.ImportMessage => body.ImportMessage,
        Kind.MessageImported => body.MessageImported,
        Kind.ChangePart => body.ChangePart,
        Kind.ChangeCollections => body.ChangeCollections,
        Kind.CollectionsChanged => CollectionWire.Read(body.CollectionsChanged),
        Kind.WatchMailbox => body.WatchMailbox,
        Kind.MailboxHasChanged => body.MailboxHasChanged,
        Kind.RenewWatches => body.RenewWatches,
        Kind.WatchesRenewed => body.WatchesRenewed,
        Kind.WatchEnded => body.WatchEnded,
        Kind.SpoolArrived => body.SpoolArrived,
        Kind.SpoolEnded => body.SpoolEnded,
        Kind.OutboundArrived => body.OutboundArrived,
        Kind.RunTransfer => body.RunTransfer,
        Kind.TransferQuery => body.TransferQuery,
        Kind.TransferState => body.TransferState,
        Kind.PermitReport => body.PermitReport,
        Kind.WantPermits => body.WantPermits,
        Kind.PlaceFreed => body.PlaceFreed,
        _ => SourceWire.Read(body) ?? MailboxWire.Read(body, streams) ?? body,
    };

    /// <summary>Returns the kind of a request, for metrics.</summary>
    public static Kind KindOf(object request) => request switch
    {
        SourceProtocol.Admit => Kind.AdmitConnection,
        SourceProtocol.Take => Kind.TakeMessage,
        SourceProtocol.JudgeLogon => Kind.JudgeLogon,
        DeliverMessage => Kind.DeliverMessage,
        ImportMessage => Kind.ImportMessage,
        MailboxProtocol.TakeSnapshot => Kind.OpenMaildrop,
        MailboxProtocol.Remove => Kind.RemoveMessages,
        MailboxProtocol.Show => Kind.ShowMaildrop,
        MailboxProtocol.Change or ChangeMailbox => Kind.ChangeMailbox,
        CollectionPart => Kind.ChangeCollections,
        _ => Kind.None,
    };

    /// <summary>Returns the bytes of message data in a request. All other requests are small.</summary>
    public static int OctetsOf(object request) => request switch
    {
        DeliverMessage deliver => deliver.Head.Length,
        ImportMessage import => import.Head.Length,
        ChangeMailbox part => part.Change.Length,
        CollectionPart part => part.Part.Change.Length,
        MailboxProtocol.Change change => change.Octets,
        _ => 0,
    };

    public static Failure FailureOf(AskFailure why) => new()
    {
        Reason = why switch
        {
            AskFailure.MailboxFull => Failure.Types.Reason.Full,
            AskFailure.DeadlinePassed or AskFailure.Interrupted => Failure.Types.Reason.Interrupted,
            _ => Failure.Types.Reason.Failed,
        },
    };

    public static AskFailure ReasonOf(Failure failure) => failure.Reason switch
    {
        Failure.Types.Reason.Full => AskFailure.MailboxFull,
        Failure.Types.Reason.Interrupted => AskFailure.Interrupted,
        _ => AskFailure.Failed,
    };
}
