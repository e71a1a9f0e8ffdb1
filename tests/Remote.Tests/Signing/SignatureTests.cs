using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Remote.Signing;
using MailCluster.Shared.Smtp;
using Xunit;

namespace MailCluster.Remote.Tests.Signing;

public sealed class SignatureTests
{
    private const string Plain =
        "From: Alice <alice@example.test>\r\nTo: bob@elsewhere.test\r\nSubject: x\r\n\r\nHello\r\n";

    private static readonly string[] Both = ["example.test rsa-sha256", "example.test ed25519-sha256"];

    [Fact]
    public async Task A_message_is_sent_unchanged_after_its_signatures_without_our_Return_Path()
    {
        var run = new SigningRun();
        var ready = (OutgoingText.Ready)await run.PrepareAsync(run.Store(Plain), SigningRun.All);
        var sent = await SigningRun.WireAsync(ready);

        var text = Encoding.Latin1.GetString(sent);
        Assert.StartsWith("DKIM-Signature: v=1; a=rsa-sha256; c=relaxed/relaxed;\r\n\td=example.test;", text);
        Assert.EndsWith((SigningRun.Submitted + Plain)[(SigningRun.Submitted.IndexOf('\n') + 1)..], text);
        Assert.DoesNotContain("Return-Path", text);
        Assert.DoesNotContain("l=", text.Split("\r\n\tbh=")[0]);
        Assert.All(text.Split("\r\n"), line => Assert.InRange(line.Length, 0, 78));
        Assert.Equal((SmtpBodyKind.SevenBit, false), (ready.Kind, ready.NeedsSmtpUtf8));
        Assert.Equal(Both, Verifier.Check(sent, run.Keys));
        Assert.Equal(Both, Verifier.CheckByMimeKit(sent, run.Keys));
    }

    [Theory]
    [InlineData("Subject: another")]
    [InlineData("From: eve@elsewhere.test")]
    [InlineData("Reply-To: eve@elsewhere.test")]
    [InlineData("Cc: eve@elsewhere.test")]
    public async Task Adding_a_visible_header_field_breaks_the_signature(string field)
    {
        var run = new SigningRun();
        var sent = await run.SendAsync(run.Store(Plain), SigningRun.All);
        Assert.Empty(Verifier.Check([.. Encoding.ASCII.GetBytes(field + "\r\n"), .. sent], run.Keys));
        Assert.Equal(Both, Verifier.Check([.. "List-Id: <x.test>\r\nReceived: x\r\n"u8, .. sent], run.Keys));
    }

    /// <summary>The signature must verify on the bytes actually sent, whatever form the message has.</summary>
    [Fact]
    [Trait("Tier", "full")]
    public async Task Messages_of_all_shapes_verify_as_they_come_off_the_wire()
    {
        var run = new SigningRun();
        foreach (var seed in TestSeed.Range(200, first: 0))
        {
            var random = new Random(seed);
            var message = Shapes.Message(random, out var isOdd);
            var isBinary = random.Next(4) == 0;
            var kind = isBinary ? SmtpBodyKind.BinaryMime : SmtpBodyKind.SevenBit;
            var sent = await run.SendAsync(run.Store(message, kind: kind), SigningRun.All);
            Assert.True(Both.SequenceEqual(Verifier.Check(sent, run.Keys)), $"Seed {seed}");
            Assert.True(
                isOdd || Both.SequenceEqual(Verifier.CheckByMimeKit(sent, run.Keys)),
                $"Seed {seed}, by MimeKit");
        }
    }

    [Fact]
    public async Task A_message_longer_than_any_buffer_is_signed_whole()
    {
        var run = new SigningRun();
        var header = string.Concat(Enumerable.Range(0, 5000).Select(i => $"X-Number: {i} of  many\r\n"));
        var body = string.Concat(Enumerable.Range(0, 30_000).Select(i => $"line {i}  \r\n"));
        var sent = await run.SendAsync(run.Store(header + Plain + body), SigningRun.All);
        Assert.Equal(Both, Verifier.Check(sent, run.Keys));
        sent[^10]++;
        Assert.Empty(Verifier.Check(sent, run.Keys));
    }

    [Theory]
    [InlineData("alice@example.test", "alice@example.test", 1, true, "example.test")]
    [InlineData("Alice <alice@EXAMPLE.test>, eve@x.test", "bounces@elsewhere.test", 1, true, "example.test")]
    [InlineData("eve@elsewhere.test", "alice@example.test", 1, true, "example.test")]
    [InlineData("bob@other.test", "alice@example.test", 1, true, "example.test")]
    [InlineData("eve@elsewhere.test", "eve@elsewhere.test", 1, true, "")]
    [InlineData("alice@example.test", "alice@example.test", 0, false, "example.test")]
    // The forwarding domain signs forwarded mail, unless the mail claims to be from that domain.
    [InlineData("alice@example.test", "srs@example.test", 1, false, "")]
    [InlineData("alice@sub.example.test", "srs@example.test", 1, false, "")]
    [InlineData("eve@elsewhere.test", "srs@example.test", 1, false, "example.test")]
    [InlineData("", "srs@example.test", 1, false, "example.test")]
    public async Task The_domain_of_From_signs_when_the_sender_may_use_it_else_that_of_the_reverse_path(
        string from, string sender, long tenant, bool hasLoggedIn, string expected)
    {
        var run = new SigningRun();
        var message = run.Store($"From: {from}\r\n\r\nx\r\n", sender: sender, tenant: tenant);
        var sent = await run.SendAsync(hasLoggedIn ? message : message with { SubmittedBy = null }, SigningRun.All);
        Assert.Equal(
            expected.Length == 0 ? [] : new[] { "rsa-sha256", "ed25519-sha256" }.Select(each => $"{expected} {each}"),
            Verifier.Check(sent, run.Keys));
    }

    [Fact]
    public async Task A_user_of_one_tenant_does_not_get_the_signature_of_another_by_way_of_a_forwarder()
    {
        var run = new SigningRun();
        var mail = run.Store(Plain, sender: "srs@example.test") with { SubmittedBy = "eve@other.test" };
        var sent = await run.SendAsync(mail, SigningRun.All);
        Assert.Empty(Verifier.Check(sent, run.Keys));
        var report = run.Store(Plain, "Return-Path: <>\r\n", "") with { SubmittedBy = null };
        sent = await run.SendAsync(report, SigningRun.All);
        Assert.Equal(Both, Verifier.Check(sent, run.Keys));
    }

    [Fact]
    public async Task A_report_that_leaves_as_mail_of_another_tenant_is_signed_for_our_postmaster()
    {
        var run = new SigningRun();
        var report = run.Store(Plain, "Return-Path: <>\r\n", "", tenant: 2) with { SubmittedBy = null };
        Assert.Equal(Both, Verifier.Check(await run.SendAsync(report, SigningRun.All), run.Keys));
    }

    /// <summary>
    /// Tenant 0 stands for mail to an SRS address. The stored header claims that its sender was authenticated.
    /// </summary>
    [Theory]
    [InlineData("alice@example.test", 0, false)]
    [InlineData("bob@other.test", 0, false)]
    [InlineData("eve@elsewhere.test", 0, false)]
    [InlineData("alice@example.test", 1, false)]
    [InlineData("eve@elsewhere.test, alice@example.test", 1, false)]
    [InlineData("alice@example.test\r\nFrom: eve@elsewhere.test", 1, false)]
    [InlineData("\"Alice <alice@example.test>", 1, false)]
    [InlineData("eve@elsewhere.test", 1, true)]
    public async Task Forwarded_unauthenticated_mail_is_not_signed_for_its_From(string from, long tenant, bool isSigned)
    {
        var run = new SigningRun();
        var direct = run.Store($"From: {from}\r\n\r\nx\r\n", tenant: tenant);

        // The cached signature of a direct copy must not be reused for the forwarded one.
        await run.SendAsync(direct, SigningRun.All);
        var sent = await run.SendAsync(
            direct with { ForwardedBy = "away@example.test", SubmittedBy = null }, SigningRun.All);
        Assert.Equal(isSigned, Encoding.Latin1.GetString(sent).Contains("DKIM-Signature", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("alice@example.test", true)]
    [InlineData("bob@other.test", false)]
    public async Task Mail_through_an_alias_is_signed_when_a_user_of_its_tenant_sent_it(string user, bool isSigned)
    {
        var run = new SigningRun();
        var mail = run.Store("From: alice@example.test\r\n\r\nx\r\n", tenant: 1);

        var sent = await run.SendAsync(
            mail with { ForwardedBy = "a@example.test", SubmittedBy = user }, SigningRun.All);
        Assert.Equal(isSigned, Encoding.Latin1.GetString(sent).Contains("DKIM-Signature", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Only_active_keys_sign_and_each_kind_once()
    {
        var run = new SigningRun();
        var inactive = SigningKeys.Make("example.test", SigningKeys.Rsa, DateTimeOffset.UnixEpoch);
        run.Keys.Insert(0, inactive);
        run.Keys.Add(SigningKeys.Make("example.test", SigningKeys.Rsa, DateTimeOffset.UnixEpoch.AddDays(1)) with
        {
            IsActive = true,
        });
        run.Keys.Add(new SigningKey("other.test", "broken", SigningKeys.Rsa, new byte[9], default, true));
        Assert.Equal(Both, Verifier.Check(await run.SendAsync(run.Store(Plain), SigningRun.All), run.Keys));

        run.Keys.RemoveAll(key => key.Selector != "broken");
        run.Clock.Advance(TimeSpan.FromMinutes(5));
        var unsigned = await run.SendAsync(run.Store(Plain), SigningRun.All);
        Assert.DoesNotContain("DKIM-Signature", Encoding.Latin1.GetString(unsigned));
        var other = Plain.Replace("example", "other", StringComparison.Ordinal);
        var broken = run.Store(other, "Return-Path: <>\r\n", "", 2);
        Assert.Empty(Verifier.Check(await run.SendAsync(broken, SigningRun.All), run.Keys));
    }

    [Fact]
    public async Task A_message_for_many_hosts_is_read_and_signed_once_and_keys_are_read_once_a_minute()
    {
        var run = new SigningRun();
        var transfer = run.Store(Plain);
        var first = await Task.WhenAll(Enumerable.Range(0, 50).Select(_ => run.PrepareAsync(transfer, SigningRun.All)));
        Assert.Equal((1, 1), (run.BodyReads, run.KeyReads));
        var sent = await SigningRun.WireAsync((OutgoingText.Ready)first[0]);
        Assert.Equal(1, run.BodyReads);
        run.Clock.Advance(TimeSpan.FromSeconds(30));
        Assert.Equal(sent, await run.SendAsync(transfer, SigningRun.All));
        run.Clock.Advance(TimeSpan.FromMinutes(2));
        Assert.NotEqual(sent, await run.SendAsync(transfer, SigningRun.All));
        Assert.Equal(2, run.KeyReads);
    }

    [Fact]
    public async Task A_store_outage_is_reported_and_the_lookup_is_retried()
    {
        var run = new SigningRun { IsUnavailable = true };
        var transfer = run.Store(Plain);
        await Assert.ThrowsAsync<StoreUnavailableException>(() => run.PrepareAsync(transfer, SigningRun.All));
        run.IsUnavailable = false;
        Assert.Equal(Both, Verifier.Check(await run.SendAsync(transfer, SigningRun.All), run.Keys));
    }
}
