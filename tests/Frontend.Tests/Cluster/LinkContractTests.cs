using System.Diagnostics.Metrics;
using System.Runtime.Serialization;
using System.Text;
using Akka.Actor;
using Google.Protobuf;
using MailCluster.Actors;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Runtime;
using MailCluster.Frontend.Cluster;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace MailCluster.Frontend.Tests.Cluster;

/// <summary>
/// Freezes the manifests and bytes that nodes of different versions exchange. Add new cases, but never change existing
/// ones.
/// </summary>
public sealed class LinkContractTests : IDisposable
{
    private static readonly Hello Known = new()
    {
        Cluster = "c1", Node = 2, Incarnation = 7, Name = "b", OldestWireVersion = 2, NewestWireVersion = 2,
        ProgramVersion = "0.1.0", ToNode = 1, ToIncarnation = 6, Session = 300, Heard = 5,
    };

    private readonly ServiceProvider _services = new ServiceCollection().AddMetrics().BuildServiceProvider();
    private readonly ActorSystem _system;

    public LinkContractTests()
    {
        var links = new NodeLinks(
            new(), TimeProvider.System, _services.GetRequiredService<IMeterFactory>(), NullLogger<NodeLinks>.Instance);
        _system = NodeActors.Create(
            "contract", new NodeSetup(TimeProvider.System, NullLoggerFactory.Instance, new ActorsMetrics(null)),
            ClusterSettings.Of(new(new(1), new(1)), TimeSpan.FromSeconds(2.5)),
            links.At(new(new(System.Net.IPAddress.Loopback, 0), "127.0.0.1:1", IsTls: false)));
    }

    public static TheoryData<string, string, IMessage> Messages => new()
    {
        {
            "h", "0a02633110021807220162280230023a05302e312e304001480650ac025805", Known
        },
        {
            "p", "08ac02100318e8072201782200 2a0179",
            new Pack
            {
                Session = 300, Number = 3, Taken = 1000, Asks = { ByteString.CopyFromUtf8("x"), ByteString.Empty },
                Bulk = { ByteString.CopyFromUtf8("y") },
            }
        },
        {
            "r", "080410021803",
            new Actors.Cluster.Wire.Refusal
            {
                Reason = RefusalReason.Version, OldestWireVersion = 2, NewestWireVersion = 3,
            }
        },
        { "g", "080110ac02", new Goodbye { Reason = GoodbyeReason.Leaving, Session = 300 } },
    };

    public void Dispose()
    {
        _system.Terminate();
        _services.Dispose();
    }

    [Theory]
    [MemberData(nameof(Messages), DisableDiscoveryEnumeration = true)]
    public void A_message_is_written_and_read_in_its_frozen_octets(string manifest, string octets, IMessage message)
    {
        var serializer = Assert.IsType<LinkSerializer>(_system.Serialization.FindSerializerFor(message));
        Assert.Equal(7001, serializer.Identifier);
        Assert.Equal(manifest, serializer.Manifest(message));
        var frozen = octets.Replace(" ", "", StringComparison.Ordinal);
        Assert.Equal(frozen, Convert.ToHexStringLower(serializer.ToBinary(message)));
        Assert.Equal(message, serializer.FromBinary(Convert.FromHexString(frozen), manifest));

        // A field added by a future version must be tolerated.
        Assert.Equal(
            message.Descriptor, ((IMessage)serializer.FromBinary(Convert.FromHexString(frozen + "fa0101ff"), manifest))
                .Descriptor);
    }

    /// <summary>A peer must not be able to create an object or actor by naming its type.</summary>
    [Theory]
    [InlineData(1, "System.Diagnostics.Process, System.Diagnostics.Process")]
    [InlineData(2, "MailCluster.Actors.Cluster.Wire.Hello, MailCluster.Actors")]
    [InlineData(3, "")]
    [InlineData(7001, "x")]
    [InlineData(7002, "System.Object")]
    public void Nothing_is_made_of_a_type_that_a_peer_names(int serializer, string manifest) =>
        Assert.Throws<SerializationException>(() => _system.Serialization.Deserialize(
            Encoding.UTF8.GetBytes("""{"$type":"System.Object"}"""), serializer, manifest));
}
