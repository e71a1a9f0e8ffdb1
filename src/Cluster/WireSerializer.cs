using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Serialization;
using Akka.Streams;
using Google.Protobuf;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Shards;
using MailCluster.Cluster;

namespace MailCluster.Frontend.Cluster;

/// <summary>Passes dependencies to <see cref="WireSerializer"/>, which Akka creates by type name.</summary>
internal sealed class WireSetup(EntityRelay relay, string cluster, LinkMetrics metrics) : Setup
{
    public EntityRelay Relay => relay;

    public string Cluster => cluster;

    public LinkMetrics Metrics => metrics;
}

/// <summary>
/// Writes the messages of entities.proto with one-letter manifests, without type names or reflection.
/// </summary>
internal sealed class WireSerializer : SerializerWithStringManifest, ISourceRefSerializer
{
    public const int Number = 7003;

    /// <summary>The identifier of the serializer of Akka.Streams, and its manifest for a SourceRef.</summary>
    private const int StreamRefSerializer = 30;
    private const string SourceRefManifest = "E";

    /// <summary>Akka's maximum frame size (cluster.conf), less room for its own header.</summary>
    private const int OctetsMax = 250_000;

    private readonly WireFrames _frames;
    private readonly LinkMetrics _metrics;

    public WireSerializer(ExtendedActorSystem system)
        : base(system)
    {
        var setup = system.Settings.Setup.Get<WireSetup>().Value;
        (_frames, _metrics) = (new WireFrames(setup.Relay, setup.Cluster, this), setup.Metrics);
    }

    public override int Identifier => Number;

    public override string Manifest(object o) => o switch
    {
        EntityEnvelope => "e",
        NodeEnvelope => "n",
        MaildropPart => "p",
        Introduction => "i",
        IntroductionAnswer => "a",
        _ => throw new SerializationException($"{o.GetType()} cannot be sent between nodes."),
    };

    public override byte[] ToBinary(object obj)
    {
        var bytes = (obj switch
        {
            EntityEnvelope envelope => _frames.Write(envelope),
            NodeEnvelope envelope => _frames.Write(envelope),
            _ => (IMessage)obj,
        }).ToByteArray();
        if (bytes.Length > OctetsMax)
        {
            _metrics.FrameRefused("too_long");
            throw new SerializationException($"A message of {bytes.Length} bytes is too long for a frame.");
        }

        _metrics.Sent(bytes.Length, IsBulk(obj));
        return bytes;
    }

    public override object FromBinary(byte[] bytes, string manifest)
    {
        object message = manifest switch
        {
            "e" => _frames.Read(Parse(EntityFrame.Parser, bytes)),
            "n" => _frames.Read(Parse(NodeFrame.Parser, bytes)),
            "p" => Parse(MaildropPart.Parser, bytes),
            "i" => Parse(Introduction.Parser, bytes),
            "a" => Parse(IntroductionAnswer.Parser, bytes),
            _ => throw new SerializationException($"Unknown message manifest \"{manifest}\" from another node."),
        };
        _metrics.Received(bytes.Length, IsBulk(message));
        return message;
    }

    ByteString ISourceRefSerializer.Write(ISourceRef<MaildropPart> source) =>
        UnsafeByteOperations.UnsafeWrap(system.Serialization.Serialize(source));

    ISourceRef<MaildropPart> ISourceRefSerializer.Read(ByteString source) =>
        system.Serialization.Deserialize(source.ToByteArray(), StreamRefSerializer, SourceRefManifest)
            as ISourceRef<MaildropPart> ?? throw new SerializationException("The stream has another element type.");

    /// <summary>Akka drops only the message for a SerializationException, but the connection for any other.</summary>
    private static T Parse<T>(MessageParser<T> parser, byte[] bytes)
        where T : IMessage<T>
    {
        try
        {
            return parser.ParseFrom(bytes);
        }
        catch (InvalidProtocolBufferException failure)
        {
            throw new SerializationException(failure.Message, failure);
        }
    }

    private static bool IsBulk(object message) =>
        message is MaildropPart or EntityEnvelope { Message: DeliverMessage or ImportMessage };
}
