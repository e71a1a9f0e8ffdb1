using System.Runtime.Serialization;
using System.Text;
using Akka.Serialization;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Shards;
using MailCluster.Shared;
using Xunit;

namespace MailCluster.Frontend.Tests.Cluster;

/// <summary>Freezes the serializer's id and manifests. WireFormatTests in Actors.Tests freezes the bytes.</summary>
public sealed class LinkContractTests
{
    [Fact]
    public async Task Messages_have_their_frozen_manifests()
    {
        await using var host = await LinkHost.StartAsync(1);
        (string Manifest, object Message)[] messages =
        [
            ("e", new EntityEnvelope(EntityAddress.Of(new MailboxId(1)), new MailboxProtocol.Show())),
            ("n", new NodeEnvelope(host.Peer, host.Peer, 1, MailboxProtocol.Removed.Yes)),
            ("p", new MaildropPart()),
            ("i", host.Identity.Introduce(host.Peer)),
            ("a", host.Identity.Answer(default, host.Peer)),
        ];
        foreach (var (manifest, message) in messages)
        {
            var serializer = (SerializerWithStringManifest)host.Actors.Serialization.FindSerializerFor(message);
            Assert.Equal((7003, manifest), (serializer.Identifier, serializer.Manifest(message)));

            // A field added by a future version must be tolerated.
            Assert.Equal(
                message.GetType(),
                serializer.FromBinary([.. serializer.ToBinary(message), 0xfa, 0x01, 0x01, 0xff], manifest).GetType());
        }
    }

    /// <summary>A peer must not be able to create an object or actor by naming its type.</summary>
    [Fact]
    public async Task A_type_named_by_a_peer_is_never_instantiated()
    {
        await using var host = await LinkHost.StartAsync(1);
        (int Serializer, string Manifest)[] attempts =
        [
            (1, "System.Diagnostics.Process, System.Diagnostics.Process"),
            (2, "MailCluster.Actors.Cluster.Wire.MaildropPart, MailCluster.Actors"),
            (3, ""),
            (7002, "System.Object"),
            (7003, "x"),
            (7003, "e"),
        ];
        Assert.All(attempts, attempt => Assert.Throws<SerializationException>(
            () => host.Actors.Serialization.Deserialize(
                Encoding.UTF8.GetBytes("""{"$type":"System.Object"}"""), attempt.Serializer, attempt.Manifest)));
    }
}
