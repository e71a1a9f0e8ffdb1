using System.Buffers.Binary;
using System.Runtime.Serialization;
using System.Security.Cryptography;
using System.Text;
using Akka.Streams;
using Google.Protobuf;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Shards;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Cluster.Wire;

/// <summary>Writes and reads a stream ref, which only its actor system can do.</summary>
internal interface ISourceRefSerializer
{
    ByteString Write(ISourceRef<MaildropPart> source);

    ISourceRef<MaildropPart> Read(ByteString source);
}

/// <summary>Converts envelopes to and from the frames of entities.proto, when they leave or enter a node.</summary>
/// <param name="cluster">The cluster's id.</param>
internal sealed class WireFrames(EntityRelay relay, string cluster, ISourceRefSerializer streams)
{
    /// <summary>
    /// The wire version that this program speaks. Version 4 adds delivery fields and write keys. Version 5 renews
    /// subscriptions together, and shows that the node reads the sent counts of overlapping commits. Versions 6 and 7
    /// change no frame. They show that the node may stay when the upgrade to 0.9.0 or 0.10.0 is finished.
    /// </summary>
    public const int Version = 7;

    private readonly uint _cluster =
        BinaryPrimitives.ReadUInt32LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(cluster)));

    public static NodeStart Write(NodePeer peer) =>
        new() { Node = peer.Id.Value, Incarnation = peer.Incarnation.Value };

    public static NodePeer Read(NodeStart? start) => new(new(start?.Node ?? 0), new(start?.Incarnation ?? 0));

    public EntityFrame Write(EntityEnvelope envelope)
    {
        var frame = new EntityFrame
        {
            Cluster = _cluster,
            Entity = envelope.To.Id,
            Shard = (uint)envelope.To.Shard.Number,
            From = Write(envelope.From),
            Request = envelope.Request,
            TraceParent = envelope.TraceParent,
            Key = envelope.Key is { } key
                ? new() { Requester = key.Requester.Value, Slot = key.Slot, Sequence = key.Sequence }
                : null,
        };
        if (envelope.Deadline is not null)
        {
            // The clocks of two nodes cannot be compared, so the frame carries the time that is left.
            frame.PatienceMilliseconds =
                (uint)Math.Clamp(envelope.TimeLeft(relay.Time).TotalMilliseconds, 0, int.MaxValue);
        }

        // An expired request no longer counts against the relay's bound. Without its body, it leaves Akka's send
        // buffer quickly, so that the buffer does not grow without limit behind a slow link.
        frame.Body = IsExpired(frame) ? new Body() : EntityWire.Write(envelope.Message, streams);
        return frame;
    }

    public NodeFrame Write(NodeEnvelope envelope) => new()
    {
        Cluster = _cluster,
        From = Write(envelope.From),
        To = Write(envelope.To),
        Request = envelope.Request,
        Body = EntityWire.Write(envelope.Message, streams),
        DatabaseMicroseconds = uint.CreateSaturating(envelope.DatabaseTime.TotalMicroseconds),
    };

    /// <exception cref="SerializationException">The frame is invalid or comes from another cluster.</exception>
    public EntityEnvelope Read(EntityFrame frame)
    {
        var from = Read(frame.From);
        var message = Read(frame.Cluster, from, frame.Body);
        var to = new EntityAddress(frame.Entity, new ShardId(0, (int)frame.Shard));
        if (frame.Shard >= MailboxId.Shards || !to.IsKnown())
        {
            // A newer version may have more kinds of entities. Starting one here would crash its whole shard.
            relay.ReplyTo(from, frame.Request).Refuse(AskFailure.Failed);
            throw new SerializationException("The frame names no entity that this version knows.");
        }

        if (!IsExpired(frame))
        {
            relay.Metrics.Handled(frame.Body.KindCase);
        }

        return new(to, message)
        {
            From = from,
            Request = frame.Request,
            Key = frame.Key is { } key ? new(new(key.Requester), key.Slot, key.Sequence) : null,
            TraceParent = frame.TraceParent,
            ReplyTo = relay.ReplyTo(from, frame.Request, to, frame.TraceParent),
            Deadline = frame.HasPatienceMilliseconds
                ? relay.After(TimeSpan.FromMilliseconds(frame.PatienceMilliseconds))
                : null,
        };
    }

    /// <inheritdoc cref="Read(EntityFrame)"/>
    public NodeEnvelope Read(NodeFrame frame)
    {
        var from = Read(frame.From);
        var message = Read(frame.Cluster, from, frame.Body);
        if (frame.Request == 0)
        {
            relay.Metrics.Handled(frame.Body.KindCase);
        }

        return new(from, Read(frame.To), frame.Request, message)
        {
            DatabaseTime = TimeSpan.FromMicroseconds(frame.DatabaseMicroseconds),
        };
    }

    private static bool IsExpired(EntityFrame frame) =>
        frame is { HasPatienceMilliseconds: true, PatienceMilliseconds: 0 };

    private object Read(uint ofCluster, NodePeer from, Body? body)
    {
        if (ofCluster == _cluster && body is not null)
        {
            return EntityWire.Read(body, streams);
        }

        var failure = new SerializationException("The frame has no body, or comes from another cluster.");
        ClusterAskLog.Unreadable(relay.Log, from, failure);
        throw failure;
    }
}
