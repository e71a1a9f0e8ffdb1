using MailCluster.Actors.Accounts;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Sending;
using MailCluster.Admin.Filters.Sieve;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Support;
using MailKit;
using MailKit.Net.Smtp;
using MailKit.Security;
using MimeKit;
using Xunit;

namespace MailCluster.Frontend.Tests.Accounts.Languages;

[Collection(nameof(SqliteNode))]
public sealed class SqliteLanguageTests(SqliteNode node) : LanguageSuite(node);

[Collection(nameof(PostgresNode))]
public sealed class PostgresLanguageTests(PostgresNode node) : LanguageSuite(node);

public abstract class LanguageSuite(ManagedNode node)
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_users_language_comes_before_the_tenants()
    {
        var d = await node.AddTenantAsync();

        Has("en (inherited)", await node.OkAsync($"tenant language {d}"));
        await node.OkAsync($"tenant language {d} de_AT");

        Has("Language: en", await node.OkAsync($"user language ann@{d} en"));
        Has("de (inherited)", await node.OkAsync($"user language ann@{d} inherit"));
        await node.RefusedAsync("languages: de, en.", $"user language ann@{d} German");
    }

    [Fact]
    public async Task A_quota_warning_follows_a_language_that_was_chosen_after_the_last_delivery()
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync($"quota set ann@{d} --storage 1536KiB --warning 1%");
        await SendAsync(d, "Hello.");

        await node.OkAsync($"user language ann@{d} de");
        await SendAsync(d, string.Join('\n', Enumerable.Repeat("Hello.", 2500)));

        using var warning = await ReadAsync($"ann@{d}", 2);
        Assert.Equal("Ihr Postfach ist zu 1 % voll", warning.Subject);
        Has("von 1,5 MiB", warning.TextBody);
    }

    [Fact]
    public async Task A_reply_and_the_first_part_of_a_bounce_follow_the_tenant()
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync($"tenant language {d} de");
        await node.OkAsync($"user reply ann@{d} --text Urlaub");
        await SendAsync(d, "Hello.");
        using var reply = await ReadAsync($"bob@{d}", 0);
        Assert.Equal("Automatische Antwort: Hello", reply.Subject);

        // With a second recipient, the message cannot be refused in its session.
        Assert.Null(await node.Service<SieveOperations>().PutAsync(
            Caller.Host, new($"ann@{d}"), "main", new("""require "reject"; reject "No";""", Activate: true), null,
            Cancelled));
        await SendAsync(d, "Hello.", $", postmaster@{d}");

        using var bounce = await ReadAsync($"bob@{d}", 1);
        Assert.Equal("Nicht zugestellt: Hello", bounce.Subject);
        Has("mit dem Betreff „Hello“", bounce.TextBody);
        Assert.Equal("failed", bounce.BodyParts.OfType<MessageDeliveryStatus>().Single().StatusGroups[1]["Action"]);
    }

    [Fact]
    public async Task A_limit_notice_and_a_Sieve_notification_follow_the_user()
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync($"user language ann@{d} de");
        var ann = (await node.Service<AccountDirectory>().FindLoginAsync($"ann@{d}", Cancelled))!;

        var plan = await node.Service<LimitNotices>().DraftAsync(LimitNotice.Held, ann.Id);
        Assert.True(await node.Service<Spool>().AcceptAsync(plan));
        using var notice = await ReadAsync(ann.Address, 0);
        Assert.Equal("Ihre E-Mails werden zurückgehalten", notice.Subject);
        Has("Empfängerlimit", notice.TextBody);

        Assert.Null(await node.Service<SieveOperations>().PutAsync(
            Caller.Host, new(ann.Address), "main",
            new($"""require "enotify"; notify "mailto:bob@{d}";""", Activate: true), null, Cancelled));
        await SendAsync(d, "Hello.");
        using var notification = await ReadAsync($"bob@{d}", 0);
        Has($"Für ann@{d} ist eine Nachricht eingegangen.", notification.TextBody);
        Has("Betreff: Hello", notification.TextBody);
    }

    private static void Has(string expected, string? text) => Assert.Contains(expected, text, StringComparison.Ordinal);

    private async Task SendAsync(string d, string text, string others = "")
    {
        var endpoint = node.Running.Node.Listeners.First(static listener => listener.Binding == "submission").Endpoint;
#pragma warning disable CA5359 // The node has a self-signed certificate.
        using var client = new SmtpClient { ServerCertificateValidationCallback = (_, _, _, _) => true };
#pragma warning restore CA5359
        client.LocalEndPoint = TestClient.EndPoint;
        await client.ConnectAsync(endpoint.Address.ToString(), endpoint.Port, SecureSocketOptions.StartTls, Cancelled);
        await client.AuthenticateAsync(new SaslMechanismScramSha256($"bob@{d}", ManagedNode.Password), Cancelled);
        using var message = new MimeMessage { Subject = "Hello", Body = new TextPart { Text = text } };
        message.From.Add(MailboxAddress.Parse($"bob@{d}"));
        message.To.AddRange(InternetAddressList.Parse($"ann@{d}{others}"));
        await client.SendAsync(message, Cancelled);
    }

    private async Task<MimeMessage> ReadAsync(string address, int index)
    {
        using var client = await node.LogInAsync(address);
        await client.Inbox.OpenAsync(FolderAccess.ReadOnly, Cancelled);
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(Cancelled);
        deadline.CancelAfter(TimeSpan.FromMinutes(1));
        using var polls = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        while (client.Inbox.Count <= index && await polls.WaitForNextTickAsync(deadline.Token))
        {
            await client.NoOpAsync(Cancelled);
        }

        return await client.Inbox.GetMessageAsync(index, Cancelled);
    }
}
