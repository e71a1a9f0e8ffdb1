using MailCluster.Frontend.Tests.Filters.Sieve;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Intake.JunkControl;
using MailKit;
using MailKit.Net.Pop3;
using MailKit.Security;
using Xunit;
using FolderAccess = MailKit.FolderAccess;

namespace MailCluster.Frontend.Tests.Filters.Learning;

[Collection(nameof(SqliteFeedbackNode))]
public sealed class SqliteClassifierTests(SqliteFeedbackNode node) : ClassifierSuite(node);

[Collection(nameof(PostgresFeedbackNode))]
public sealed class PostgresClassifierTests(PostgresFeedbackNode node) : ClassifierSuite(node);

/// <summary>Two tenants have taught the classifier, and the mail of a third one is judged.</summary>
public abstract partial class ClassifierSuite(FeedbackNode node) : LearningUsers(node), IAsyncLifetime
{
    private string[] _tenants = [];
    private string _far = "";

    private string Judged => _tenants[2];

    private string Ann => $"ann@{Judged}";

    private string Bob => $"bob@{Judged}";

    public async ValueTask InitializeAsync()
    {
        _tenants = [await Node.AddTenantAsync(), await Node.AddTenantAsync(), await Node.AddTenantAsync()];
        _far = Node.AddSendingDomain();
        await TeachAsync($"ann@{_tenants[0]}", _far, "active for one user");
        await TeachAsync($"ann@{_tenants[1]}", _far, "active for everybody");
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var tenant in _tenants)
        {
            await Node.OkAsync($"junk learning {tenant} off");
        }

        await UntilStateAsync("learning");
        GC.SuppressFinalize(this);
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_users_verdict_on_a_proved_sender_counts_at_once_and_outlasts_its_lesson()
    {
        var (shop, news) = ($"shop@{_far}", $"news@{Node.AddSendingDomain()}");
        Assert.Matches("^INBOX", await DeliverAsync(news, Ann, Minutes));
        Assert.Matches("^INBOX", await DeliverAsync(news, Bob, Offer));
        Assert.Matches("^Junk", await DeliverAsync(shop, Ann, Offer));

        await MoveAsync(Ann, "Junk", "Archive", 0);
        Assert.Equal("INBOX 0", await DeliverAsync(shop, Ann, Offer));
        await FlagAsync(Ann, MessageFlags.None, "Junk");
        var toBoth = await SendAsync(news, $"{Ann} {Bob}", Minutes);
        await Until.TrueAsync(async () => await FindAsync(Ann, toBoth) != "nowhere");
        Assert.Matches("^Junk", await FindAsync(Ann, toBoth));
        Assert.Matches("^INBOX", await FindAsync(Bob, toBoth));

        var mailbox = (await AccountAsync(Ann)).Id.Value;
        await Until.TrueAsync(async () =>
            await Node.SqlAsync("SELECT '' FROM sender_verdict WHERE mailbox = $1", mailbox) is [_, _]);
        await Node.SqlAsync("DELETE FROM junk_lesson WHERE mailbox = $1 AND kind = 2 RETURNING ''", mailbox);
        Assert.Equal("INBOX 0", await DeliverAsync(shop, Ann, Offer));
        await Node.SendAsync("a@forger.test", Ann, $"From: {shop}\nComments: forged\n\n{Offer}");
        Assert.Matches(@" [1-9]\d", await FindAsync(Ann, "forged"));

        using var client = await Node.LogInAsync(Ann);
        await client.Inbox.OpenAsync(FolderAccess.ReadWrite, Cancelled);
        await client.Inbox.StoreAsync([0], new StoreFlagsRequest(StoreAction.Remove, ["Junk"]), Cancelled);
        Assert.Empty(await LessonsAsync(Ann));
        Assert.Matches("^INBOX", await DeliverAsync(news, Ann, Minutes));
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task Mail_is_not_filed_for_users_who_would_not_see_it_or_for_role_addresses()
    {
        var (sender, forwarder, redirector) = ($"x@{_far}", $"bob@{_tenants[0]}", $"bob@{_tenants[1]}");
        await Node.OkAsync($"user switches {Bob} --imap off");
        await Node.OkAsync($"user forward {forwarder} home@{_far} --keep");
        await new FilteredMail(Node, _tenants[1]).UseAsync("bob", $"""redirect "home@{_far}";""");
        await LogInWithPop3Async(Ann);

        Assert.Matches(@"^INBOX \d+ \(junk\)", await DeliverAsync(sender, Ann, Offer));
        await AssertDeliveredAsync(Bob, "IMAP is off for the user");
        await Node.OkAsync($"user switches {Bob} --jmap on");
        var filed = await SendAsync(sender, Bob, Offer);
        await Node.OkAsync($"user switches {Bob} --imap on");
        Assert.Matches("^Junk", await FindAsync(Bob, filed));
        await AssertDeliveredAsync(forwarder, "the user only forwards");
        await AssertDeliveredAsync(redirector, "the user only forwards");

        // Looking for the first message was a login with IMAP.
        Assert.Matches("^Junk", await DeliverAsync(sender, Ann, Offer));
        await Node.OkAsync($"user forward {Ann} home@{_far}");
        await AssertDeliveredAsync(Ann, "the user only forwards");
        var mailbox = (await AccountAsync(Ann)).Id.Value;
        await Until.TrueAsync(async () =>
            await Node.SqlAsync("SELECT '' FROM mailbox_protocol WHERE mailbox = $1", mailbox) is [_, _]);

        await Node.OkAsync($"user passwd postmaster@{Judged} --password", FeedbackNode.Password);
        foreach (var role in (string[])["postmaster", "Abuse", "mail-reports"])
        {
            var mark = await SendAsync(sender, $"{role}@{Judged}", Offer);
            Assert.Equal("INBOX ", await FindAsync($"postmaster@{Judged}", mark));
        }

        async Task AssertDeliveredAsync(string user, string reason)
        {
            await SendAsync(sender, user, Offer);
            Assert.Matches(
                $@"not junk: the classifier gave it \d+ of 100, but {reason}",
                await Node.OkAsync($"trace --address {user}"));
        }
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task Many_rescues_are_shown_and_raise_the_tenants_threshold()
    {
        for (var number = 0; number < 12; number++)
        {
            await SendAsync($"x{number}@{_far}", Ann, Offer);
        }

        await Node.AppendAsync(Ann, "Junk", ["not filed by the classifier"]);
        await MoveAsync(Ann, "Junk", "INBOX", [.. Enumerable.Range(2, 11)]);

        await Until.TrueAsync(async () => (await Node.OkAsync($"junk learning {Judged}")).Contains(
            "10 of 12 filed messages (83.33 %). The threshold is 98, raised from 80.", StringComparison.Ordinal));
        Assert.Contains(
            $"The threshold is 80; raised above that for {Judged}.", await Node.OkAsync("junk lessons"),
            StringComparison.Ordinal);
        Assert.Equal(80, Node.Service<JunkClassifier>().Loaded!.Rates.HostThreshold);
    }

    private async Task LogInWithPop3Async(string user)
    {
        var endpoint = Node.Running.Node.Listeners.First(listener => listener.Binding == "pop3").Endpoint;
#pragma warning disable CA5359 // The node has a self-signed certificate.
        using var client = new Pop3Client { ServerCertificateValidationCallback = (_, _, _, _) => true };
#pragma warning restore CA5359
        client.LocalEndPoint = TestClient.EndPoint;
        await client.ConnectAsync(endpoint.Address.ToString(), endpoint.Port, SecureSocketOptions.StartTls, Cancelled);
        await client.AuthenticateAsync(new SaslMechanismPlain(user, FeedbackNode.Password), Cancelled);
    }
}
