using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using MailCluster.Frontend.Edge;
using MailCluster.Frontend.Edge.Accept;
using MailCluster.Frontend.Edge.Timers;
using MailCluster.Frontend.Options;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Frontend.Tests.Edge;

/// <summary>Measures the resources held by a client that completes the TLS handshake and then stays idle.</summary>
public sealed class IdleTlsTests(RunningNode node) : IClassFixture<RunningNode>
{
    private readonly SeededScheduler _scheduler = new(1);
    private readonly CommitBinding _binding = new(new BindingEdge(
        "tls", "smtp", [], BindingTls.Implicit, [], null, TimeSpan.FromHours(1), new ConnectionSlots(null)));

    [Fact]
    public async Task The_first_idle_read_is_interrupted_once_to_release_the_handshake_buffer()
    {
        using var clock = new IdleClock(_scheduler.Time);
        await using var client = await ConnectAsync(clock);

        _scheduler.Advance(TimeSpan.FromMilliseconds(900));
        Assert.Equal(0, _binding.Rests);
        _scheduler.Advance(TimeSpan.FromMilliseconds(100) + IdleClock.Resolution);
        await _binding.Rested;

        _scheduler.Advance(TimeSpan.FromMinutes(1));
        await CommitAsync(client);
        Assert.Equal(1, _binding.Rests);
    }

    [Fact]
    public async Task A_connection_that_has_sent_data_is_not_interrupted()
    {
        using var clock = new IdleClock(_scheduler.Time);
        await using var client = await ConnectAsync(clock);
        await CommitAsync(client);
        _scheduler.Advance(TimeSpan.FromMinutes(1));
        await CommitAsync(client, () =>
        {
            _scheduler.Advance(TimeSpan.FromMinutes(1));
            Assert.False(_binding.Hurry.IsCancellationRequested);
        });
        Assert.Equal(0, _binding.Rests);
    }

    /// <summary>Sends one command, and optionally runs an action while its commit is pending.</summary>
    private async Task CommitAsync(SslStream client, Action? meanwhile = null)
    {
        var before = _binding.Hurry;
        var commit = _binding.Commit;
        await client.WriteAsync("commit\r\n"u8.ToArray(), TestContext.Current.CancellationToken);
        while (_binding.Commit == commit)
        {
            TestContext.Current.CancellationToken.ThrowIfCancellationRequested();
            await Task.Yield();
        }

        Assert.False(before.IsCancellationRequested);
        meanwhile?.Invoke();
        _binding.Commit.SetResult("250\r\n");
        Assert.Equal("250\r\n", await ReadAsync(client));
    }

    private static async Task<string> ReadAsync(SslStream client)
    {
        var buffer = new byte[100];
        var count = await client.ReadAsync(buffer, TestContext.Current.CancellationToken);
        return Encoding.ASCII.GetString(buffer, 0, count);
    }

    private async Task<SslStream> ConnectAsync(IdleClock clock)
    {
        using var known = X509CertificateLoader.LoadCertificateFromFile(
            Path.Combine(node.DataDirectory, "tls", "cert.pem"));
        var client = new SslStream(
            new PipeClient(node, _binding, clock).Stream, false, (_, shown, _, _) => known.Equals(shown));
        await client.AuthenticateAsClientAsync("mx.example.test");
        Assert.Equal(CommitBinding.Greeting, await ReadAsync(client));
        return client;
    }
}
