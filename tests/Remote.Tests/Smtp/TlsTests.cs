using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using MailCluster.Actors.Outbound;
using MailCluster.Remote.Dns;
using MailCluster.Remote.Smtp;
using MailCluster.Remote.Tests.Signing;
using Xunit;

namespace MailCluster.Remote.Tests.Smtp;

public sealed class TlsTests : IDisposable
{
    private static readonly (RecipientFate, int, string)[] Taken = [(RecipientFate.Taken, 250, "2.0.0")];

    private readonly TestCertificates _certificates = new();

    public void Dispose() => _certificates.Dispose();

    [Theory]
    [InlineData("mx.example.test", "mx.example.test", true)]
    [InlineData("MX.example.test.", "mx.example.test", true)]
    [InlineData("*.example.test", "mx.example.test", true)]
    [InlineData("mx.example.test", "*.example.test", true)]
    [InlineData("*.example.test", "*.example.test", true)]
    [InlineData("*.example.test", "a.mx.example.test", false)]
    [InlineData("*.example.test", "example.test", false)]
    [InlineData("a.mx.example.test", "*.example.test", false)]
    [InlineData("m*.example.test", "mx.example.test", false)]
    [InlineData("*", "test", false)]
    [InlineData("other.test", "mx.example.test", false)]
    public void A_wildcard_stands_for_one_label_on_either_side(string shown, string demanded, bool isNamed) =>
        Assert.Equal(isNamed, CertificateCheck.IsNamed(shown, demanded));

    [Fact]
    public async Task Any_certificate_will_do_where_TLS_is_opportunistic()
    {
        using var certificate = _certificates.For("another.test", isExpired: true);
        await using var host = Host(certificate);
        await using var outside = new Outside().To(host.Port);
        Assert.Equal(Taken, (await outside.SendAsync()).Fates());
        Assert.Equal(1, outside.Count("connections_opened:encrypted"));
        Assert.Equal(2, host.Lines.Count(static line => line.StartsWith("EHLO", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("454 4.7.0 not now\r\n", 1)]
    [InlineData("220 go\r\nthis is no handshake\r\n", 2)]
    [InlineData("220 go\r\n", 2)]
    public async Task A_failed_STARTTLS_falls_back_to_plaintext_only_for_opportunistic_mail(
        string answer, int connections)
    {
        await using var host = new ScriptedHost(async peer =>
        {
            await peer.GreetAsync("STARTTLS");
            if (await peer.HearAsync() == "STARTTLS")
            {
                await peer.SayAsync(answer);
                if (answer.StartsWith("220", StringComparison.Ordinal))
                {
                    return;
                }

                await peer.HearAsync();
            }

            await peer.SayAsync("250 ok\r\n");
            await peer.TakeAllAsync();
        });
        await using var outside = new Outside().To(host.Port);
        var end = await outside.SendAsync();
        if (answer.Contains("handshake", StringComparison.Ordinal))
        {
            // Bytes after the 220 may have been injected by an attacker, so there is no second attempt.
            Assert.Equal("4.7.5", Assert.IsType<TransferEnd.Unreachable>(end).Reply.Status);
            return;
        }

        Assert.Equal(Taken, end.Fates());
        Assert.Equal(connections, host.Connections);

        await using var strict = new Outside().To(host.Port, new TlsDemand.Encrypted());
        Assert.IsType<TransferEnd.Unreachable>(await strict.SendAsync());
        Assert.DoesNotContain("MAIL", string.Join('|', host.Lines.TakeLast(1)), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("mx.example.test", false, true, true)]
    [InlineData("*.example.test", false, true, true)]
    [InlineData("another.test", false, true, false)]
    [InlineData("mx.example.test", true, true, false)]
    [InlineData("mx.example.test", false, false, false)]
    public async Task Verification_checks_name_validity_period_and_CA(
        string name, bool isExpired, bool knowsAuthority, bool isGood)
    {
        using var certificate = _certificates.For(name, isExpired);
        await using var host = Host(certificate);
        await using var outside = new Outside().To(host.Port, new TlsDemand.Verified(["mx.example.test"]));
        outside.Options = outside.Options with { Roots = knowsAuthority ? [_certificates.Root] : null };
        await ExpectAsync(outside, isGood);
    }

    [Theory]
    [InlineData(3, 0, 0, "another.test", true, true)]
    [InlineData(3, 1, 1, "another.test", true, true)]
    [InlineData(3, 1, 2, "mx.example.test", false, true)]
    [InlineData(2, 0, 0, "mx.example.test", false, true)]
    [InlineData(2, 0, 1, "mx.example.test", false, true)]
    [InlineData(2, 1, 1, "mx.example.test", false, true)]
    [InlineData(2, 1, 1, "another.test", false, false)]
    [InlineData(2, 1, 1, "mx.example.test", true, false)]
    [InlineData(1, 1, 1, "another.test", true, true)]
    public async Task A_DANE_record_matches_the_host_or_its_CA(
        byte usage, byte selector, byte matching, string name, bool isExpired, bool isGood)
    {
        using var certificate = _certificates.For(name, isExpired);
        await using var host = Host(certificate);
        var described = usage == 2 ? _certificates.Authority : certificate;
        await using var outside = new Outside().To(
            host.Port, new TlsDemand.Dane([Record(usage, selector, matching, described)], ["mx.example.test"]));
        await ExpectAsync(outside, isGood);
    }

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public async Task A_certificate_that_no_record_describes_gets_no_mail(byte usage)
    {
        using var others = new TestCertificates();
        using var certificate = _certificates.For("mx.example.test");
        using var other = others.For("mx.example.test");
        await using var host = Host(certificate, others.Authority);
        await using var outside = new Outside().To(
            host.Port,
            new TlsDemand.Dane(
                [Record(usage, 1, 1, usage == 2 ? others.Authority : other)], ["mx.example.test"]));
        await ExpectAsync(outside, isGood: false);
    }

    [Fact]
    public async Task A_CA_with_the_right_name_that_did_not_sign_the_certificate_is_refused()
    {
        using var others = new TestCertificates();
        using var certificate = _certificates.For("mx.example.test", namesIssuerKey: false);
        await using var host = Host(certificate);
        await using var outside = new Outside().To(
            host.Port, new TlsDemand.Dane([Record(2, 0, 0, others.Authority)], ["mx.example.test"]));
        await ExpectAsync(outside, isGood: false);
    }

    [Fact]
    public async Task Implicit_TLS_starts_before_the_greeting()
    {
        using var certificate = _certificates.For("mx.example.test");
        await using var host = new ScriptedHost(async peer =>
        {
            await peer.SecureAsync(certificate);
            await peer.GreetAsync();
            await peer.TakeAllAsync();
        });
        await using var outside = new Outside().To(host.Port, isTlsFromStart: true);
        Assert.Equal(Taken, (await outside.SendAsync()).Fates());
        Assert.Equal(1, outside.Count("connections_opened:encrypted"));
    }

    [Theory]
    [InlineData("REQUIRETLS", true, "2.0.0")]
    [InlineData("", true, "5.7.30")]
    [InlineData("REQUIRETLS", false, "5.7.10")]
    public async Task A_REQUIRETLS_message_goes_to_a_verified_supporting_host_or_bounces(
        string extensions, bool isVerified, string status)
    {
        using var certificate = _certificates.For("mx.example.test");
        await using var host = Host(certificate, null, extensions);
        await using var outside = new Outside().To(
            host.Port, isVerified ? new TlsDemand.Verified(["mx.example.test"]) : TlsDemand.Opportunistic.Instance);
        outside.Options = outside.Options with { Roots = [_certificates.Root] };
        var end = await outside.SendAsync(outside.Mail() with { RequiresTls = true });
        Assert.Equal(status, Assert.Single(end.Fates()).Status);
        Assert.Equal(
            status == "2.0.0", host.Lines.Contains("MAIL FROM:<alice@example.com> REQUIRETLS"));
    }

    /// <param name="answer">The server's reply before it closes the connection, or null for no reply.</param>
    [Theory]
    [InlineData(null)]
    [InlineData("")]
    [InlineData("421 4.7.0 bye\r\n")]
    [Trait("Tier", "full")]
    public async Task A_host_that_gives_up_at_STARTTLS_gets_opportunistic_mail_only(string? answer)
    {
        await using var host = new ScriptedHost(async peer =>
        {
            await peer.GreetAsync("STARTTLS");
            if (await peer.HearAsync() == "STARTTLS")
            {
                await (answer is null ? peer.StayAsync() : peer.SayAsync(answer));
                return;
            }

            await peer.SayAsync("250 ok\r\n");
            await peer.TakeAllAsync();
        });
        await using var outside = new Outside().To(host.Port);
        outside.Options = outside.Options with { Times = Outside.Short(answer is null ? 2000 : 30_000) };
        Assert.Equal(Taken, (await outside.SendAsync()).Fates());

        outside.Forget().To(host.Port, TlsDemand.Encrypted.Instance);
        Assert.IsType<TransferEnd.Unreachable>(await outside.SendAsync());
    }

    [Theory]
    [InlineData("mx.example.test", "2.0.0")]
    [InlineData("another.test", "5.7.10")]
    public async Task REQUIRETLS_goes_to_a_signed_exchanger_with_a_certificate_for_its_name(string name, string status)
    {
        using var certificate = _certificates.For(name);
        await using var host = Host(certificate, null, "REQUIRETLS");
        await using var outside = new Outside().To(host.Port).Signed();
        outside.Options = outside.Options with { Roots = [_certificates.Root] };
        var end = await outside.SendAsync(outside.Mail() with { RequiresTls = true });
        Assert.Equal(status, Assert.Single(end.Fates()).Status);
    }

    [Theory]
    [InlineData("REQUIRETLS", true, "MAIL FROM:<> REQUIRETLS")]
    [InlineData("", true, "MAIL FROM:<>")]
    [InlineData("", false, null)]
    public async Task Only_a_report_goes_without_REQUIRETLS_when_no_host_offers_it(
        string extensions, bool isReport, string? command)
    {
        using var certificate = _certificates.For("mx.example.test");
        await using var host = Host(certificate, null, extensions);
        await using var outside = new Outside { Exemptions = new(isReport, false) }.To(host.Port).Signed();
        outside.Options = outside.Options with { Roots = [_certificates.Root] };
        var end = await outside.SendAsync(outside.Mail() with { Sender = "", RequiresTls = true });
        Assert.Equal(isReport ? "2.0.0" : "5.7.30", Assert.Single(end.Fates()).Status);
        Assert.Equal(command, host.Lines.SingleOrDefault(line => line.StartsWith("MAIL", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(true, true, false, true)]
    [InlineData(false, true, false, false)]
    [InlineData(true, false, false, false)]
    [InlineData(true, true, true, false)]
    public async Task TLS_Required_No_overrules_a_policy_but_neither_a_route_nor_REQUIRETLS(
        bool isOptional, bool hasPolicy, bool requiresTls, bool isSent)
    {
        using var certificate = _certificates.For("another.test");
        await using var host = Host(certificate);
        await using var outside = new Outside { Exemptions = new(false, isOptional), HasPolicy = hasPolicy }
            .To(host.Port, new TlsDemand.Verified(["mx.example.test"]));
        await outside.SendAsync(outside.Mail() with { RequiresTls = requiresTls });
        Assert.Equal(isSent, host.Lines.Contains("DATA"));
    }

    [Theory]
    [InlineData("Return-Path: <>\r\n\r\nTLS-Required: No\r\n", true, false)]
    [InlineData("Return-Path: <a@b.test>\r\ntls-required:\r\n NO\r\n\r\n", false, true)]
    [InlineData("Return-Path: <a@b.test>\r\nTLS-Required: Nope\r\n\r\n", false, false)]
    public async Task Exemptions_are_read_from_the_stored_header(string stored, bool isReport, bool isOptional)
    {
        var run = new SigningRun();
        Assert.Equal(
            new TlsExemptions(isReport, isOptional),
            await run.Mail.ReadExemptionsAsync(run.Store(stored, own: ""), TestContext.Current.CancellationToken));
    }

    [Theory]
    [InlineData(null, "mx.example.test", true)]
    [InlineData(null, "*.example.test", true)]
    [InlineData(null, "another.test", false)]
    [InlineData("another.test", "mx.example.test", false)]
    public async Task With_DANE_the_common_name_counts_if_there_is_no_alternative_name(
        string? name, string commonName, bool isGood)
    {
        using var certificate = _certificates.For(name, commonName: commonName);
        await using var host = Host(certificate);
        await using var outside = new Outside().To(
            host.Port, new TlsDemand.Dane([Record(2, 0, 1, _certificates.Authority)], ["mx.example.test"]));
        await ExpectAsync(outside, isGood);
    }

    [Theory]
    [InlineData("220 go", "530 5.7.0 STARTTLS first", RecipientFate.Deferred)]
    [InlineData("220 go", "550 Encryption is required", RecipientFate.Deferred)]
    [InlineData("454 not now", "530 no", RecipientFate.Deferred)]
    [InlineData("220 go", "550 5.1.1 <tls@example.test> is unknown", RecipientFate.Refused)]
    [InlineData("220 go", "550 no such user", RecipientFate.Refused)]
    public async Task After_failed_TLS_a_rejection_of_plaintext_is_temporary_and_the_next_message_tries_TLS(
        string startTls, string rejection, RecipientFate fate)
    {
        using var certificate = _certificates.For("mx.example.test");
        var handshakes = 0;
        await using var host = new ScriptedHost(async peer =>
        {
            await peer.GreetAsync("STARTTLS");
            while (await peer.HearAsync() is var line)
            {
                if (line != "STARTTLS")
                {
                    await peer.SayAsync(line.StartsWith('R') ? rejection + "\r\n" : "250 ok\r\n");
                }
                else if (Interlocked.Increment(ref handshakes) > 1)
                {
                    await peer.SayAsync("220 go\r\n");
                    await peer.SecureAsync(certificate);
                    await peer.HelloAsync();
                    await peer.TakeAllAsync();
                }
                else
                {
                    await peer.SayAsync(startTls + "\r\n");
                    if (startTls[0] == '2')
                    {
                        return;
                    }
                }
            }
        });
        await using var outside = new Outside().To(host.Port);

        Assert.Equal(fate, Assert.Single((await outside.SendAsync()).Answers()).Fate);
        Assert.Equal(Taken, (await outside.SendAsync()).Fates());
        Assert.Equal(1, outside.Count("connections_opened:encrypted"));
    }

    private static async Task ExpectAsync(Outside outside, bool isGood)
    {
        var end = await outside.SendAsync();
        if (isGood)
        {
            Assert.Equal(Taken, end.Fates());
            return;
        }

        Assert.Equal("4.7.5", Assert.IsType<TransferEnd.Unreachable>(end).Reply.Status);
        Assert.Equal(1, outside.Count("connections_failed:certificate"));
    }

    private ScriptedHost Host(
        X509Certificate2 certificate, X509Certificate2? other = null, string extensionsUnderTls = "") =>
        new(async peer =>
        {
            await peer.GreetAsync("STARTTLS");
            await peer.AnswerAsync("220 go\r\n");
            await peer.SecureAsync(certificate, [other ?? _certificates.Authority]);
            await peer.HelloAsync(extensionsUnderTls);
            await peer.TakeAllAsync();
        });

    private static TlsaRecord Record(byte usage, byte selector, byte matching, X509Certificate2 certificate)
    {
        var octets = selector == 0 ? certificate.RawData : certificate.PublicKey.ExportSubjectPublicKeyInfo();
        return new TlsaRecord(usage, selector, matching, matching switch
        {
            0 => octets,
            1 => SHA256.HashData(octets),
            _ => SHA512.HashData(octets),
        });
    }
}
