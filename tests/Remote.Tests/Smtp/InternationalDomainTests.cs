using System.Text;
using MailCluster.Remote.Tests.Signing;
using Xunit;

namespace MailCluster.Remote.Tests.Smtp;

public sealed class InternationalDomainTests
{
    [Theory]
    [InlineData("", "xn--bcher-kva.test", "")]
    [InlineData("SMTPUTF8", "bücher.test", " SMTPUTF8")]
    public async Task The_envelope_has_A_labels_for_a_host_without_SMTPUTF8(
        string extensions, string domain, string parameter)
    {
        await using var host = new ScriptedHost(async peer =>
        {
            await peer.GreetAsync(extensions);
            await peer.TakeAllAsync();
        });
        await using var outside = new Outside().To(host.Port);
        var end = await outside.SendAsync(outside.Mail("Bob@bücher.test") with { Sender = "Ann@bücher.test" });

        Assert.Equal("2.0.0", Assert.Single(end.Fates()).Status);
        Assert.Contains($"MAIL FROM:<Ann@{domain}>{parameter}", host.Lines);
        Assert.Contains($"RCPT TO:<Bob@{domain}>", host.Lines);
    }

    [Fact]
    public async Task The_header_has_A_labels_for_a_host_without_SMTPUTF8()
    {
        var run = new SigningRun();
        var trace = SigningRun.Submitted.Replace("id 1;", "id 1 for <bob@bücher.test>;", StringComparison.Ordinal);
        var message = Encoding.UTF8.GetBytes(trace + "From: alice@example.test\r\nTo: bob@bücher.test\r\n\r\nx\r\n");
        var sent = await run.SendAsync(run.Store(message, isUtf8: true), SigningRun.Old);

        Assert.True(Ascii.IsValid(sent));
        Assert.Contains("To: bob@xn--bcher-kva.test", Encoding.ASCII.GetString(sent), StringComparison.Ordinal);
    }
}
