using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Serialization;
using Google.Protobuf;
using MailCluster.Actors;
using MailCluster.Actors.Cluster.Wire;

namespace MailCluster.Frontend.Cluster;

/// <summary>
/// Serialises the messages of link.proto with one-letter manifests, without type names or reflection.
/// </summary>
[Obsolete(Superseded.ByClusterSharding)]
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
