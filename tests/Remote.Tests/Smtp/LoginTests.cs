using System.Text;
using MailCluster.Actors.Outbound;
using Xunit;

namespace MailCluster.Remote.Tests.Smtp;

public sealed class LoginTests : IDisposable
{
    private const string Plain = "AGFsaWNlAHNlY3JldA==";

    private static readonly RemoteLogin Alice = new("alice", "secret");

    private readonly TestCertificates _certificates = new();

    public void Dispose() => _certificates.Dispose();

    [Fact]
    public async Task A_password_leaves_under_TLS_only()
    {
        await using var host = new ScriptedHost(async peer =>
        {
            await peer.GreetAsync("AUTH_PLAIN_LOGIN");
            await peer.TakeAllAsync();
        });
        await using var outside = new Outside().To(host.Port, login: Alice);
        Assert.Equal("4.7.4", Assert.IsType<TransferEnd.Unreachable>(await outside.SendAsync()).Reply.Status);
        Assert.DoesNotContain("AUTH", string.Join('|', host.Lines), StringComparison.Ordinal);
        Assert.Equal(1, outside.Count("connections_failed:login"));
    }

    [Fact]
    public async Task A_route_without_TLS_logs_in_with_a_plain_password()
    {
        await using var host = new ScriptedHost(async peer =>
        {
            await peer.GreetAsync("AUTH_PLAIN_LOGIN");
            await peer.AnswerAsync("235 in\r\n");
            await peer.TakeAllAsync();
        });
        await using var outside = new Outside().To(host.Port, TlsDemand.Never.Instance, Alice);
        Assert.Equal([(RecipientFate.Taken, 250, "2.0.0")], (await outside.SendAsync()).Fates());
        Assert.Contains("AUTH PLAIN " + Plain, host.Lines);
    }

    [Theory]
    [Trait("Requirement", "OXSMTP-GEN-06")]
    [InlineData("AUTH_PLAIN_LOGIN", "235 in\r\n", "AUTH PLAIN " + Plain)]
    [InlineData("AUTH_PLAIN", "334 \r\n|235 in\r\n", "AUTH PLAIN " + Plain + "|" + Plain)]
    [InlineData("AUTH_LOGIN", "334 VXNlcm5hbWU6\r\n|334 UGFzc3dvcmQ6\r\n|235 in\r\n",
        "AUTH LOGIN|YWxpY2U=|c2VjcmV0")]
    public async Task The_best_mechanism_that_both_know_is_used(string offer, string replies, string text)
    {
        await using var host = Host(offer, replies);
        await using var outside = new Outside().To(host.Port, login: Alice, isTlsFromStart: true);
        Assert.Equal([(RecipientFate.Taken, 250, "2.0.0")], (await outside.SendAsync()).Fates());
        Assert.Equal(text, string.Join('|', host.Lines.Skip(1).Take(replies.Split('|').Length)));
    }

    [Theory]
    [Trait("Requirement", "OXSMTP-SASL-04")]
    [InlineData("AUTH_PLAIN", "334 PLAIN supported\r\n|235 in\r\n", "AUTH PLAIN " + Plain + "|" + Plain)]
    [InlineData("AUTH_LOGIN", "334 login supported\r\n|334 UGFzc3dvcmQ6\r\n|235 in\r\n",
        "AUTH LOGIN|YWxpY2U=|c2VjcmV0")]
    public async Task A_host_that_replies_supported_to_AUTH_still_gets_the_response(
        string offer, string replies, string text)
    {
        await using var host = Host(offer, replies);
        await using var outside = new Outside().To(host.Port, login: Alice, isTlsFromStart: true);
        Assert.Equal([(RecipientFate.Taken, 250, "2.0.0")], (await outside.SendAsync()).Fates());
        Assert.Equal(text, string.Join('|', host.Lines.Skip(1).Take(replies.Split('|').Length)));
    }

    [Fact]
    [Trait("Requirement", "OXSMTP-SASL-04")]
    public async Task Ntlm_starts_after_the_hosts_text_prompt()
    {
        await using var host = Host("AUTH_NTLM", "334 NTLM supported\r\n|535 5.7.8 no\r\n");
        await using var outside = new Outside().To(host.Port, login: Alice, isTlsFromStart: true);
        Assert.Equal(535, Assert.IsType<TransferEnd.Unreachable>(await outside.SendAsync()).Reply.Code);
        var lines = host.Lines.ToArray();
        Assert.Equal("AUTH NTLM", lines[1]);
        Assert.StartsWith("NTLMSSP\0\u0001", Encoding.Latin1.GetString(Convert.FromBase64String(lines[2])),
            StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Requirement", "OXSMTP-SASL-05")]
    public async Task A_host_that_names_another_mechanism_gets_no_response()
    {
        await using var host = Host("AUTH_LOGIN", "334 NTLM supported\r\n|235 in\r\n");
        await using var outside = new Outside().To(host.Port, login: Alice, isTlsFromStart: true);
        Assert.Equal("4.7.0", Assert.IsType<TransferEnd.Unreachable>(await outside.SendAsync()).Reply.Status);
        Assert.DoesNotContain("YWxpY2U=", host.Lines);
    }

    [Fact]
    public async Task A_host_that_accepts_SCRAM_without_knowing_the_key_gets_no_mail()
    {
        await using var host = Host("AUTH_PLAIN_SCRAM-SHA-256", "235 in\r\n");
        await using var outside = new Outside().To(host.Port, login: Alice, isTlsFromStart: true);
        Assert.Equal("4.7.0", Assert.IsType<TransferEnd.Unreachable>(await outside.SendAsync()).Reply.Status);
        Assert.StartsWith("AUTH SCRAM-SHA-256 ", host.Lines.ElementAt(1), StringComparison.Ordinal);
    }

    private ScriptedHost Host(string offer, string replies) => new(async peer =>
    {
        using var certificate = _certificates.For("mx.example.test");
        await peer.SecureAsync(certificate);
        await peer.GreetAsync(offer);
        foreach (var reply in replies.Split('|'))
        {
            await peer.AnswerAsync(reply);
        }

        await peer.TakeAllAsync();
    });
}
