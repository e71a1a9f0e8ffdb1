using System.Runtime.Serialization;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Mailboxes.Folders;
using Kind = MailCluster.Actors.Cluster.Wire.Body.KindOneofCase;

namespace MailCluster.Actors.Mailboxes;

/// <summary>Converts the messages of <see cref="MailboxProtocol"/>. Both methods return null for any other.</summary>
internal static class MailboxWire
{
    public static Body? Write(object message, ISourceRefSerializer streams) => message switch
    {
        MailboxProtocol.TakeSnapshot { Known: { } known } => new() { OpenMaildrop = new() { Generation = known } },
        MailboxProtocol.TakeSnapshot => new() { OpenMaildrop = new() },
        MailboxProtocol.ISnapshotReply reply => new() { MaildropOpened = Write(reply, streams) },
        MailboxProtocol.Remove remove => new() { RemoveMessages = ChangeWire.Write(remove.Command.Numbers) },
        MailboxProtocol.Removed removed => new() { MessagesRemoved = new() { Removed = removed.IsRemoved } },
        MailboxProtocol.Show => new() { ShowMaildrop = true },
        MailboxProtocol.Totals { Maildrop: { } totals } =>
            new() { MaildropShown = new() { Exists = true, Messages = totals.Messages, Octets = totals.Octets } },
        MailboxProtocol.Totals => new() { MaildropShown = new() },
        MailboxProtocol.Change change => new() { ChangeMailbox = ChangeWire.Write(change.Value, change.Bodies) },
        MailboxProtocol.Changed changed => new() { MailboxChangeEnded = ChangeWire.Write(changed.Value) },
        MailboxProtocol.JoinDelivery join => new() { JoinDelivery = join.Delivery },
        MailboxProtocol.Prepare => new() { PrepareDelivery = true },
        _ => null,
    };

    public static object? Read(Body body, ISourceRefSerializer streams) => body.KindCase switch
    {
        Kind.OpenMaildrop =>
            new MailboxProtocol.TakeSnapshot(body.OpenMaildrop.HasGeneration ? body.OpenMaildrop.Generation : null),
        Kind.MaildropOpened => Read(body.MaildropOpened, streams),
        Kind.RemoveMessages => new MailboxProtocol.Remove(new(ChangeWire.Read(body.RemoveMessages))),
        Kind.MessagesRemoved => new MailboxProtocol.Removed(body.MessagesRemoved.Removed),
        Kind.ShowMaildrop => new MailboxProtocol.Show(),
        Kind.MaildropShown => new MailboxProtocol.Totals(
            body.MaildropShown is { Exists: true } shown ? new((int)shown.Messages, shown.Octets) : null),
        Kind.ChangeMailbox when ChangeWire.Read(body.ChangeMailbox) is var (change, bodies) =>
            new MailboxProtocol.Change(change, bodies),
        Kind.MailboxChangeEnded => new MailboxProtocol.Changed(ChangeWire.Read(body.MailboxChangeEnded)),
        Kind.JoinDelivery => new MailboxProtocol.JoinDelivery(body.JoinDelivery),
        Kind.PrepareDelivery => new MailboxProtocol.Prepare(),
        _ => null,
    };

    private static SnapshotOpened Write(MailboxProtocol.ISnapshotReply reply, ISourceRefSerializer streams) =>
        reply switch
        {
            MailboxProtocol.Snapshot { Maildrop: null } => new(),
            MailboxProtocol.SnapshotUnchanged same => new() { Generation = same.Generation, IsUnchanged = true },
            MailboxProtocol.SnapshotBytes whole =>
                new() { Generation = whole.Generation, Messages = (uint)whole.Messages, Whole = whole.Entries },
            MailboxProtocol.SnapshotStream stream => new()
            {
                Generation = stream.Generation,
                Messages = (uint)stream.Messages,
                SourceRef = streams.Write(stream.Parts),
            },
            _ => throw new SerializationException("A snapshot must be encoded before it is sent to another node."),
        };

    private static MailboxProtocol.ISnapshotReply Read(SnapshotOpened opened, ISourceRefSerializer streams) =>
        opened.ContentCase switch
        {
            SnapshotOpened.ContentOneofCase.IsUnchanged => new MailboxProtocol.SnapshotUnchanged(opened.Generation),
            SnapshotOpened.ContentOneofCase.Whole =>
                new MailboxProtocol.SnapshotBytes(opened.Generation, (int)opened.Messages, opened.Whole),
            SnapshotOpened.ContentOneofCase.SourceRef => new MailboxProtocol.SnapshotStream(
                opened.Generation, (int)opened.Messages, streams.Read(opened.SourceRef)),
            _ => new MailboxProtocol.Snapshot(null),
        };
}
