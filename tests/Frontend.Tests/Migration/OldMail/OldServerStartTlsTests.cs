using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using MailCluster.Admin.Migration.OldMail;
using MailCluster.Import;
using MailCluster.Import.Imap;
using MailCluster.Import.OldMail;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Frontend.Tests.Migration.OldMail;

/// <summary>A test cannot listen on port 143, so its guard leads the connection to the test's own server.</summary>
public sealed class OldServerStartTlsTests : IDisposable
{
    private const string WithStartTls = "* OK [CAPABILITY IMAP4rev1 STARTTLS SASL-IR AUTH=PLAIN] ready";

    private readonly X509Certificate2 _certificate = OldImapServer.NewCertificate("127.0.0.1");

    public void Dispose() => _certificate.Dispose();

    [Fact]
    public async Task The_login_follows_STARTTLS()
    {
        using var old = new OldImapServer(_certificate) { PlainGreeting = WithStartTls };

        Assert.Single(await ListAsync(old));

        Assert.Equal("STARTTLS", old.Commands.First());
    }

    [Theory]
    [InlineData("* OK [CAPABILITY IMAP4rev1 SASL-IR AUTH=PLAIN] ready")]
    [InlineData("* PREAUTH [CAPABILITY IMAP4rev1] ready")]
    public async Task A_server_without_STARTTLS_gets_no_command(string greeting)
    {
        using var old = new OldImapServer(_certificate) { PlainGreeting = greeting };

        var fault = await Assert.ThrowsAsync<SourceFault>(() => ListAsync(old));

        Assert.Equal(OldMailProblem.Certificate, OldMailFault.ProblemOf(fault));
        Assert.Empty(old.Commands);
    }

    [Fact]
    public async Task A_wrong_certificate_after_STARTTLS_gets_no_password()
    {
        using var unknown = OldImapServer.NewCertificate("127.0.0.1");
        using var old = new OldImapServer(unknown) { PlainGreeting = WithStartTls };

        var fault = await Assert.ThrowsAsync<SourceFault>(() => ListAsync(old));

        Assert.Equal(OldMailProblem.Certificate, OldMailFault.ProblemOf(fault));
        Assert.Equal(["STARTTLS"], old.Commands);
    }

    private async Task<IReadOnlyList<SourceFolder>> ListAsync(OldImapServer old)
    {
        var server = OldServers.Parse("127.0.0.1:143")!;
        var limits = new ImapLimits { Guard = new LoopbackGuard(old, _certificate) };
        using var account =
            new ImapAccount(server, new(server, "ann", OldImapServer.Password, null), limits, TimeProvider.System);
        return await account.ListForWindowsAsync(TestContext.Current.CancellationToken);
    }

    private sealed class LoopbackGuard(OldImapServer old, X509Certificate2 trusted) : IImapGuard
    {
        public Exception? Fault => null;

        public SslClientAuthenticationOptions Tls { get; } = new()
        {
            CertificateChainPolicy = new()
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                CustomTrustStore = { trusted },
                RevocationMode = X509RevocationMode.NoCheck,
                DisableCertificateDownloads = true,
            },
        };

        public async Task<Stream> ConnectAsync(CancellationToken cancellationToken)
        {
            var socket = new Socket(old.Endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(old.Endpoint, cancellationToken);
            return new NetworkStream(socket, ownsSocket: true);
        }

        public Task NoteLoginAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public void BeginRequest()
        {
        }

        public void EndRequest()
        {
        }

        public void NoteCommand()
        {
        }

        public void Inspect(ReadOnlySpan<byte> received)
        {
        }

        public void NoteFolder(string name)
        {
        }

        public void CheckFolders(int count)
        {
        }
    }
}
