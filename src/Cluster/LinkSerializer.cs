using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;
using Google.Protobuf;
using MailCluster.Actors.Cluster.Wire;

namespace MailCluster.Frontend.Cluster;

/// <summary>
/// Serialises the messages of link.proto with one-letter manifests, without type names or reflection.
/// </summary>
public sealed class LinkSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    public const int Number = 7001;

    public override int Identifier => Number;

    public override string Manifest(object o) => o switch
    {
        Pack => "p",
        Hello => "h",
        Refusal => "r",
        Goodbye => "g",
        _ => throw new SerializationException($"{o.GetType()} cannot be sent between nodes."),
    };

    public override byte[] ToBinary(object obj) => ((IMessage)obj).ToByteArray();

    public override object FromBinary(byte[] bytes, string manifest) => manifest switch
    {
        "p" => Pack.Parser.ParseFrom(bytes),
        "h" => Hello.Parser.ParseFrom(bytes),
        "r" => Refusal.Parser.ParseFrom(bytes),
        "g" => Goodbye.Parser.ParseFrom(bytes),
        _ => throw new SerializationException($"Unknown message manifest \"{manifest}\" from another node."),
    };
}

/// <summary>Replaces Akka's serializers that would instantiate any type a peer names. It throws on every use.</summary>
/// <remarks>Akka creates this class by type name and passes the replaced serializer's settings, if any.</remarks>
public sealed class RefusingSerializer(ExtendedActorSystem system) : Serializer(system)
{
    public RefusingSerializer(ExtendedActorSystem system, Config settings)
        : this(system) => _ = settings;

    public override int Identifier => LinkSerializer.Number + 1;

    public override bool IncludeManifest => false;

    public override byte[] ToBinary(object obj) => throw Refusal(obj.GetType());

    public override object FromBinary(byte[] bytes, Type type) => throw Refusal(type);

    private static SerializationException Refusal(Type? type) => new(
        $"{type} is not allowed in messages between nodes.");
}
