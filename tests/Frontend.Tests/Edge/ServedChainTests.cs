using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using MailCluster.Frontend.Edge.Tls;
using MailCluster.NodeHost;
using MailCluster.Remote.Certificates;
using Xunit;

namespace MailCluster.Frontend.Tests.Edge;

/// <summary>Tests which certificates a client receives from a name that has an ECDSA and an RSA file.</summary>
public sealed class ServedChainTests(ServedChainTests.Fixture fixture) : IClassFixture<ServedChainTests.Fixture>
{
    private const string Name = "mail.example.test";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("web", Name, false)]
    [InlineData("web", Name, true)]
    [InlineData("imaps", Name, false)]
    [InlineData("imaps", Name, true)]
    [InlineData("imaps", "", true)]
    public async Task A_client_gets_the_file_whose_key_it_can_verify_with_its_chain_unchanged(
        string listener, string name, bool knowsOnlyRsa)
    {
        using var client = new TcpClient(TestClient.EndPoint);
        await client.ConnectAsync(fixture.Listener(listener), Token);

        await client.GetStream().WriteAsync(Hello(name, knowsOnlyRsa ? [0xC0, 0x2F] : [0xC0, 0x2F, 0xC0, 0x2B]), Token);

        Assert.Equal(knowsOnlyRsa ? fixture.Rsa : fixture.Ecdsa, await ReadChainAsync(client.GetStream()));
    }

    [Fact]
    public async Task A_TLS_1_3_handshake_completes_after_its_hello_was_inspected()
    {
        using var client = new TcpClient(TestClient.EndPoint);
        await client.ConnectAsync(fixture.Listener("imaps"), Token);
        await using var tls = new SslStream(client.GetStream());

        await tls.AuthenticateAsClientAsync(
            new()
            {
                TargetHost = Name,
                RemoteCertificateValidationCallback = (_, shown, _, _) =>
                    shown!.GetCertHashString() == fixture.Ecdsa[0],
            },
            Token);

        using var reader = new StreamReader(tls);
        Assert.StartsWith("* OK", await reader.ReadLineAsync(Token), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0x04, 0x03, "P256")]
    [InlineData(0x08, 0x04, "Rsa")]
    [InlineData(0x04, 0x01, "None")]
    public void In_TLS_1_3_only_the_signature_schemes_decide(byte high, byte low, string expected)
    {
        var hello = Record([0x13, 0x01], [.. Extension(13, Vector([high, low])), .. Extension(43, [2, 3, 4])]);

        Assert.Equal(expected, ClientHello.UsableKeys(hello).ToString());
    }

    [Fact]
    public void A_context_has_the_issuers_even_if_they_do_not_lead_to_the_certificate()
    {
        using var leaf = Fixture.SelfSigned(ECDsa.Create(), "leaf");
        using var other = Fixture.SelfSigned(ECDsa.Create(), "other");

        Assert.Equal([other], ExactChain.ContextOf(leaf, [other]).IntermediateCertificates);
    }

    private static byte[] Vector(byte[] content) => [(byte)(content.Length >> 8), (byte)content.Length, .. content];

    private static byte[] Extension(byte type, byte[] data) => [0, type, .. Vector(data)];

    /// <summary>The hello of TLS 1.2, in which the server's certificates are not encrypted.</summary>
    private static byte[] Hello(string name, byte[] suites) => Record(
        suites,
        [
            .. name.Length > 0 ? Extension(0, Vector([0, .. Vector(Encoding.ASCII.GetBytes(name))])) : [],
            .. Extension(10, Vector([0, 23])), .. Extension(13, Vector([4, 3, 8, 4, 4, 1])),
        ]);

    private static byte[] Record(byte[] suites, byte[] extensions) =>
    [
        22, 3, 1, .. Vector([1, 0, .. Vector([3, 3, .. new byte[33], .. Vector(suites), 1, 0, .. Vector(extensions)])]),
    ];

    /// <summary>Returns the thumbprints in the Certificate message (RFC 5246 §7.4.2).</summary>
    private static async Task<List<string>> ReadChainAsync(Stream stream)
    {
        var (header, record) = (new byte[5], Array.Empty<byte>());
        while (record is not [11, ..])
        {
            await stream.ReadExactlyAsync(header, Token);
            record = new byte[(header[3] << 8) | header[4]];
            await stream.ReadExactlyAsync(record, Token);
            Assert.Equal(22, header[0]);
        }

        List<string> chain = [];
        for (var rest = record[7..]; rest.Length > 0; rest = rest[(3 + ((rest[1] << 8) | rest[2]))..])
        {
            using var certificate = X509CertificateLoader.LoadCertificate(rest.AsSpan(3, (rest[1] << 8) | rest[2]));
            chain.Add(certificate.Thumbprint);
        }

        return chain;
    }

    public sealed class Fixture : IAsyncLifetime
    {
        private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("mailcluster-test-");
        private readonly RunningNode _running = new()
        {
            Settings =
            {
                ["Web:Bindings:0:Name"] = "web", ["Web:Bindings:0:Endpoint"] = "127.0.0.1:0",
                ["Web:Bindings:0:Tls"] = "Implicit", ["Imap:Bindings:0:Name"] = "imaps",
                ["Imap:Bindings:0:Endpoint"] = "127.0.0.1:0", ["Imap:Bindings:0:Tls"] = "Implicit",
            },
        };

        public Fixture() =>
            (Ecdsa, Rsa) = (Write(0, ECDsa.Create(ECCurve.NamedCurves.nistP256)), Write(1, ReadyRsaKeys.Create()));

        public List<string> Ecdsa { get; }

        public List<string> Rsa { get; }

        /// <summary>Disposes the key, of which the certificate has a copy.</summary>
        public static X509Certificate2 SelfSigned(AsymmetricAlgorithm key, string name)
        {
            using (key)
            {
                var request = key is RSA rsa
                    ? new CertificateRequest($"CN={name}", rsa, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
                    : new CertificateRequest($"CN={name}", (ECDsa)key, HashAlgorithmName.SHA256);
                var names = new SubjectAlternativeNameBuilder();
                names.AddDnsName(name);
                request.CertificateExtensions.Add(names.Build());
                var now = TimeProvider.System.GetUtcNow();
                return request.CreateSelfSigned(now.AddDays(-1), now.AddDays(60));
            }
        }

        public IPEndPoint Listener(string name) => _running.Node.Listeners.First(one => one.Binding == name).Endpoint;

        public ValueTask InitializeAsync() => _running.InitializeAsync();

        public async ValueTask DisposeAsync()
        {
            await _running.DisposeAsync();
            _folder.Delete(recursive: true);
        }

        /// <summary>.NET finds no path through the two further certificates, so it would drop them.</summary>
        private List<string> Write(int index, AsymmetricAlgorithm key)
        {
            var file = Path.Combine(_folder.FullName, $"{index}.pem");
            File.WriteAllText(file + ".key", key.ExportPkcs8PrivateKeyPem());
            X509Certificate2Collection chain =
                [SelfSigned(key, Name), SelfSigned(ECDsa.Create(), "first"), SelfSigned(ECDsa.Create(), "second")];
            File.WriteAllText(file, chain.ExportCertificatePems());
            _running.Settings[$"Tls:Certificates:{index}:CertificateFile"] = file;
            _running.Settings[$"Tls:Certificates:{index}:KeyFile"] = file + ".key";
            return [.. chain.Select(static one => one.Thumbprint)];
        }
    }
}
