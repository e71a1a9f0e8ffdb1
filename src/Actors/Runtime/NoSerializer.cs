using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;

namespace MailCluster.Actors.Runtime;

/// <summary>
/// Replaces Akka's default JSON serializer, which would be loaded at every start but is never needed. Local messages
/// are not serialised, and messages between nodes have their own format.
/// </summary>
public sealed class NoSerializer : Serializer
{
    /// <param name="settings">Unused; Akka passes the settings of its JSON serializer, which this one replaces.</param>
    public NoSerializer(ExtendedActorSystem system, Config settings)
        : base(system) => _ = settings;

    public override int Identifier => 1;

    public override bool IncludeManifest => false;

    public override byte[] ToBinary(object obj) =>
        throw new NotSupportedException($"{obj.GetType()} has no serializer.");

    public override object FromBinary(byte[] bytes, Type type) =>
        throw new NotSupportedException($"{type} has no serializer.");
}
