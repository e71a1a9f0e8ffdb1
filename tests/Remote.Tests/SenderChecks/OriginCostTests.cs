using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Remote.Origin;
using Microsoft.Extensions.DependencyInjection;
using Org.BouncyCastle.Security;
using Xunit;

namespace MailCluster.Remote.Tests.SenderChecks;

/// <summary>Prints the CPU time per message. Run it with -class "*OriginCost*" -showLiveOutput.</summary>
public sealed class OriginCostTests(ITestOutputHelper output)
{
    private const int Messages = 500;
    private const int OctetsMax = 192 * 1024;

    [Theory]
    [InlineData(4 * 1024)]
    [InlineData(4 * 1024 * 1024)]
    [Trait("Tier", "full")]
    public void A_check_takes_the_same_memory_whatever_the_size(int size)
    {
        using var services = new ServiceCollection().AddMetrics().BuildServiceProvider();
        using var rsa = RSA.Create(2048);
        var zone = new Zone().Txt("example.com", "v=spf1 ip4:192.0.2.1 -all")
            .Txt("_dmarc.example.com", "v=DMARC1; p=reject")
            .Txt("own._domainkey.example.com", "p=" + Convert.ToBase64String(rsa.ExportSubjectPublicKeyInfo()));
        var check = new OriginCheck(
            zone, new(), new(services.GetRequiredService<IMeterFactory>()), TimeProvider.System);
        var facts = new OriginFacts(
            IPAddress.Parse("192.0.2.1"), "mail.example.com", "a@example.com", "mx.example.net");
        var message = new MemoryOctets(Signed(size, rsa));
        var messages = size > 1 << 20 ? 5 : Messages;
        for (var i = 0; i < messages; i++)
        {
            // Warm up first, so that JIT recompilation is not counted as a cost per message.
            Check();
        }

        var allocated = GC.GetAllocatedBytesForCurrentThread();
        using var process = Process.GetCurrentProcess();
        var before = process.TotalProcessorTime;
        for (var i = 0; i < messages; i++)
        {
            Check();
        }

        process.Refresh();
        var time = (process.TotalProcessorTime - before) / messages;
        var octets = (GC.GetAllocatedBytesForCurrentThread() - allocated) / messages;
        output.WriteLine($"{size} octets: {time.TotalMicroseconds:F0} µs of CPU, {octets} octets allocated");
        Assert.InRange(octets, 1, OctetsMax);

        // The check never waits, so it runs entirely on this thread.
        void Check()
        {
            var report = check.CheckAsync(facts, message, TestContext.Current.CancellationToken);
            Assert.True(report.IsCompletedSuccessfully);
            Assert.Equal(2, report.Result.Verdicts.Count(
                x => x.Code == OriginResult.Pass && x.Method is OriginMethod.Dkim or OriginMethod.Dmarc));
        }
    }

    private static byte[] Signed(int size, RSA rsa)
    {
        var text = new StringBuilder("From: a@example.com\r\nTo: b@example.net\r\nSubject: x\r\n\r\n");
        while (text.Length < size)
        {
            text.Append("Some text of a line, as people write it,  with  white space and 72 letters\r\n");
        }

        using var octets = new MemoryStream(Encoding.ASCII.GetBytes(text.ToString()));
        var message = MimeKit.MimeMessage.Load(octets, TestContext.Current.CancellationToken);
        var signer = new MimeKit.Cryptography.DkimSigner(
            DotNetUtilities.GetRsaKeyPair(rsa).Private, "example.com", "own")
        {
            HeaderCanonicalizationAlgorithm = MimeKit.Cryptography.DkimCanonicalizationAlgorithm.Relaxed,
            BodyCanonicalizationAlgorithm = MimeKit.Cryptography.DkimCanonicalizationAlgorithm.Relaxed,
        };
        var format = MimeKit.FormatOptions.Default.Clone();
        format.NewLineFormat = MimeKit.NewLineFormat.Dos;
        signer.Sign(format, message, ["From", "To", "Subject"]);
        using var signed = new MemoryStream();
        message.WriteTo(format, signed, TestContext.Current.CancellationToken);
        return signed.ToArray();
    }
}
