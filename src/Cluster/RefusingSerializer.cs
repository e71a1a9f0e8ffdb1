using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;

namespace MailCluster.Frontend.Cluster;

/// <summary>Replaces Akka's serializers that would instantiate any type a peer names. It throws on every use.</summary>
/// <remarks>Akka creates this class by type name and passes the replaced serializer's settings, if any.</remarks>
public sealed class RefusingSerializer(ExtendedActorSystem system) : Serializer(system)
{
    public RefusingSerializer(ExtendedActorSystem system, Config settings)
        : this(system) => _ = settings;

    public override int Identifier => 7002;

    public override bool IncludeManifest => false;

    public override byte[] ToBinary(object obj) => throw Refusal(obj.GetType());

    public override object FromBinary(byte[] bytes, Type type) => throw Refusal(type);

    private static SerializationException Refusal(Type? type) => new(
        $"{type} is not allowed in messages between nodes.");
}
