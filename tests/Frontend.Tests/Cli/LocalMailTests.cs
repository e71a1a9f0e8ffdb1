using System.Text;
using MailCluster.Frontend.Commands.Sendmail;
using MailCluster.Frontend.Tests.Support;
using Xunit;

namespace MailCluster.Frontend.Tests.Cli;

/// <summary>The addresses and bounces of sendmail.</summary>
[Collection(nameof(SqliteFeedbackNode))]
public sealed class LocalMailTests(SqliteFeedbackNode node)
{
    [Theory]
    [InlineData("Root@BOX, root@localhost.localdomain", "ann@a.test|ann@a.test")]
    [InlineData("backup@box", "ann@a.test")]
    [InlineData("root@a.test, bob@a.test, root@b.test", "ann@a.test|bob@a.test|root@b.test")]
    [InlineData("x@b.test; y@b.test;", "x@b.test|y@b.test")]
    [InlineData("x@b.test; root", "x@b.test|ann@a.test")]
    [InlineData("x@b.test y@b.test", "x@b.test|y@b.test")]
    [InlineData("x@b..test, \"Lee; A, B\" <y@b.test>", "!x@b..test|y@b.test")]
    [InlineData("y@b.test, x@, root", "y@b.test|!x@|ann@a.test")]
    [InlineData("y@b.test, no address at all", "y@b.test|!no address at all")]
    [InlineData("\"open <x@b.test>, y@b.test", "x@b.test|y@b.test")]
    [InlineData("Lee, Ann <x@b.test>", "x@b.test")]
    [InlineData("team: x@b.test, @;, y@b.test", "x@b.test|!@|y@b.test")]
    [InlineData("undisclosed-recipients:;", "")]
    [InlineData("x@xn--bcher-kva.test", "x@bücher.test")]
    public void Each_entry_of_a_list_is_resolved_or_marked_invalid(string list, string expected)
    {
        var addresses = new LocalAddresses(new()
        {
            Domain = "a.test", LocalDomains = ["box", "a.test"], Aliases = { ["root"] = "ann@a.test", ["*"] = "root" },
        });

        var found = addresses.Resolve(list).Select(one => LocalAddresses.IsValid(one) ? one : $"!{one}");

        Assert.Equal(expected, string.Join('|', found));
    }

    [Fact]
    public void The_machines_full_name_is_local_and_a_mail_domain_is_not() => Assert.Equal(
        ["box", "box.a.test", "box.localdomain", "box.lan.test"],
        LocalAddresses.NamesOf("box", "a.test", "box.test\n127.0.1.1\tbox.lan.test db.lan.test # box.old.test")
            .Distinct());

    [Fact]
    public void A_field_without_local_names_is_not_rewritten()
    {
        const string Field = "To: team: a@xn--bcher-kva.test (Ann), b@x.test;\r\n";
        var text = Encoding.ASCII.GetBytes($"{Field}\r\nHello\r\n");

        var message = LocalMessage.Of(
            "root", [], text, SendmailArguments.Parse(["-t"]), new() { Domain = "a.test" }, DateTimeOffset.UnixEpoch);

        Assert.Contains(Field, Encoding.ASCII.GetString([.. message.Content]), StringComparison.Ordinal);
    }

    [Fact]
    public void A_recipient_is_sent_once_and_has_A_labels_only_beside_an_ASCII_local_part()
    {
        var envelope = new LocalEnvelope("ann@a.test", ["jörg@xn--bcher-kva.test", "x@i❤.test", "JÖRG@bücher.test"]);
        using var message = new MimeKit.MimeMessage();

        var request = envelope.RequestFor(message);

        Assert.Equal(["jörg@bücher.test", "x@xn--i-7iq.test"], request.Recipients!.Select(one => one.Address));
    }

    [Theory]
    [InlineData("ann", "иванjörg")]
    [InlineData("ann", "jo\u0308rg")]
    [InlineData("ann", "x❤")]
    [InlineData("иванjörg", "bob")]
    public async Task A_signed_message_with_an_address_that_mixes_scripts_is_sent_unchanged(string from, string to)
    {
        const string Subject = " =?utf-8?Q?Gr=C3=BC=C3=9Fe?=\r\n";
        const string Body = "Grüße\r\n.\r\n..two dots\r\n";
        var domain = await node.AddTenantAsync();
        await node.OkAsync($"alias add *@{domain} bob@{domain}");
        var text = Encoding.Latin1.GetBytes(
            $"DKIM-Signature: v=1; d={domain}\r\nSubject:{Subject}Content-Type: text/plain; charset=iso-8859-1\r\n"
            + $"Content-Transfer-Encoding: 8bit\r\n\r\n{Body}");

        var isEmpty = await SendAsync(domain, $"{from}@{domain}", [$"{to}@{domain}"], text);

        Assert.True(isEmpty);
        await Until.TrueAsync(async () => await node.ReadAsync($"bob@{domain}", "INBOX") is not []);
        var message = Assert.Single(await node.ReadAsync($"bob@{domain}", "INBOX"));
        var subject = Assert.Single(message.Headers, field => field.Field == "Subject");
        Assert.Equal(Subject, Encoding.Latin1.GetString(subject.RawValue));
        Assert.Equal(Body, message.TextBody!.ReplaceLineEndings("\r\n"));
        Assert.Equal("8bit", message.Body!.Headers["Content-Transfer-Encoding"]);
        Assert.DoesNotContain("placeholder", message.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("иванjörg", "")]
    [InlineData("gone", "\u3002")]
    public async Task An_unknown_international_recipient_is_bounced_and_stops_no_other(string user, string suffix)
    {
        var domain = await node.AddTenantAsync();
        await node.OkAsync($"alias add jörg@{domain} bob@{domain}");
        var text = "Subject: Order\r\n\r\nText\r\n"u8.ToArray();

        await SendAsync(domain, $"ann@{domain}", [$"{user}@{domain}{suffix}", $"jörg@{domain}"], text);

        await Until.TrueAsync(async () => await node.ReadAsync($"ann@{domain}", "INBOX") is not []
            && await node.ReadAsync($"bob@{domain}", "INBOX") is not []);
        var bounce = Assert.Single(await node.ReadAsync($"ann@{domain}", "INBOX"));
        Assert.Contains("Status: 5.1.1", bounce.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("root", "x@far..test", "ann")]
    [InlineData("www-data", "gone", "ann")]
    [InlineData("<>", "gone", "ann")]
    [InlineData("a@b@<c", "gone", "ann")]
    [InlineData("root", "x@nowhere.test", "ann")]
    [InlineData("www-data", "x@nowhere.test", "postmaster")]
    public async Task A_bad_recipient_stops_no_other_and_is_bounced_once(string sender, string bad, string reader)
    {
        var (domain, now) = (await node.AddTenantAsync(), TimeProvider.System.GetUtcNow());
        await node.OkAsync($"user passwd postmaster@{domain} --password", ManagedNode.Password);
        var settings = new SendmailSettings
        {
            Server = node.Running.Node.Listeners.First(one => one.Binding == "local").Endpoint.ToString(),
            Domain = domain,
            Aliases = { ["root"] = $"ann@{domain}", ["shop"] = $"bob@{domain}" },
        };
        var queue = new LocalQueue(node.NewPath());
        var runner = new QueueRunner(queue, settings, TextWriter.Null, TimeProvider.System);
        var text = Encoding.ASCII.GetBytes($"To: shop@{System.Net.Dns.GetHostName()}\r\nCc: {bad}\r\n\r\nOrder\r\n");
        queue.Create();
        queue.Add(LocalMessage.Of(sender, [], text, SendmailArguments.Parse(["-t"]), settings, now), now);

        await runner.RunAsync(null, TestContext.Current.CancellationToken);
        await runner.RunAsync(null, TestContext.Current.CancellationToken);

        await Until.TrueAsync(async () => await node.ReadAsync($"{reader}@{domain}", "INBOX") is not []
            && await node.ReadAsync($"bob@{domain}", "INBOX") is not []);
        var bounce = Assert.Single(await node.ReadAsync($"{reader}@{domain}", "INBOX"));
        Assert.Contains($"rfc822;{bad}", bounce.ToString(), StringComparison.Ordinal);
        Assert.Single(await node.ReadAsync($"bob@{domain}", "INBOX"));
    }

    /// <summary>Queues the message and delivers the queue. Returns whether that has emptied it.</summary>
    private Task<bool> SendAsync(string domain, string sender, string[] recipients, byte[] text)
    {
        var now = TimeProvider.System.GetUtcNow();
        var settings = new SendmailSettings
        {
            Server = node.Running.Node.Listeners.First(one => one.Binding == "local").Endpoint.ToString(),
            Domain = domain,
        };
        var queue = new LocalQueue(node.NewPath());
        queue.Create();
        queue.Add(LocalMessage.Of(sender, recipients, text, SendmailArguments.Parse(["-i"]), settings, now), now);
        var runner = new QueueRunner(queue, settings, TextWriter.Null, TimeProvider.System);
        return runner.RunAsync(null, TestContext.Current.CancellationToken);
    }
}
