using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using MailCluster.Actors.Outbound;
using MailCluster.Shared.Smtp;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Remote.Tests.Smtp;

/// <summary>Tests delivery to a third-party server, Postfix's smtp-sink.</summary>
[Trait("Tier", "full")]
public sealed class SinkTests
{
    [Theory]
    [Trait("Requirement", "OXSMTP-GEN-06")]
    [Trait("Requirement", "EX07-RFC-2821")]
    [InlineData("")]
    [InlineData("-p")]
    [InlineData("-8 -N")]
    [InlineData("-e")]
    [InlineData("-p -8 -E -N")]
    public async Task Messages_reach_smtp_sink_whatever_it_offers(string options)
    {
        using var sink = Sink.Start(options);
        await using var outside = new Outside().To(sink.Port);
        for (var i = 0; i < 3; i++)
        {
            var mail = outside.Mail("one@example.test", "two@example.test") with
            {
                Return = ReturnedPart.Headers, EnvelopeId = "id",
            };
            var end = Assert.IsType<TransferEnd.Answered>(await outside.SendAsync(mail));
            Assert.All(end.Recipients, static one => Assert.Equal(RecipientFate.Taken, one.Fate));
            Assert.Equal(!options.Contains('N', StringComparison.Ordinal) && options != "-e", end.PassesReportsOn);
        }

        Assert.Equal((1, 2), (outside.Count("connections_opened"), outside.Count("connections_reused")));
    }

    [Theory]
    [InlineData("-f RCPT", RecipientFate.Refused, 500)]
    [InlineData("-r RCPT", RecipientFate.Deferred, 450)]
    [InlineData("-f MAIL", RecipientFate.Refused, 500)]
    [InlineData("-r DATA", RecipientFate.Deferred, 450)]
    [InlineData("-f .", RecipientFate.Refused, 500)]
    [InlineData("-q .", RecipientFate.Deferred, 0)]
    [InlineData("-Q DATA", RecipientFate.Deferred, 421)]
    public async Task Smtp_sink_rejections_are_reported_per_recipient(string options, RecipientFate fate, int code)
    {
        using var sink = Sink.Start(options);
        await using var outside = new Outside().To(sink.Port);
        var end = Assert.Single((await outside.SendAsync()).Answers());
        Assert.Equal((fate, code), (end.Fate, end.Reply.Code));
        Assert.Equal(options == "-q ." ? 1 : 0, outside.Count("unknown_ends"));
    }

    /// <summary>Runs smtp-sink as a child process.</summary>
    private sealed class Sink : IDisposable
    {
        private const string Program = "/usr/sbin/smtp-sink";

        /// <summary>
        /// Startup is retried, because another process can take the chosen port before smtp-sink binds it.
        /// </summary>
        private const int Attempts = 10;

        private readonly Process _process;

        private Sink(Process process, int port)
        {
            _process = process;
            Port = port;
        }

        public int Port { get; }

        public static Sink Start(string options)
        {
            for (var attempt = 1; ; attempt++)
            {
                var port = FreePort.Reserve();
                var user = Environment.IsPrivilegedProcess ? "-u nobody" : "";
                var process = Process.Start(
                    new ProcessStartInfo(Program, $"{user} {options} 127.0.0.1:{port} 100")
                    {
                        RedirectStandardError = true,
                    })!;
                while (!process.HasExited)
                {
                    if (Answers(port))
                    {
                        return new Sink(process, port);
                    }
                }

                var complaint = process.StandardError.ReadToEnd();
                process.Dispose();
                Assert.True(attempt < Attempts, complaint);
            }
        }

        public void Dispose()
        {
            _process.Kill();
            _process.WaitForExit();
            _process.Dispose();
        }

        private static bool Answers(int port)
        {
            try
            {
                using var client = new TcpClient();
                client.Connect(IPAddress.Loopback, port);
                return true;
            }
            catch (SocketException)
            {
                return false;
            }
        }
    }
}
