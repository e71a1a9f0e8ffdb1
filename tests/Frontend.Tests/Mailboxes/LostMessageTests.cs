using System.Net;
using System.Text;
using MailCluster.Frontend.Commands.MasterKeys;
using MailCluster.Frontend.Tests.Cli;
using MailCluster.Frontend.Tests.Setup;
using MailCluster.Storage.ObjectStorage;
using MailCluster.Storage.Secrets;
using MailCluster.Testing.Dns;
using MailKit;
using MailKit.Net.Imap;
using MailKit.Net.Pop3;
using MailKit.Search;
using MailKit.Security;
using MimeKit;
using Xunit;

namespace MailCluster.Frontend.Tests.Mailboxes;

/// <summary>INBOX has a message whose key is lost, one whose object is missing, and an intact one.</summary>
public sealed class LostMessageTests : IAsyncLifetime
{
    private const string Ann = "ann@example.test";
    private const string Password = "correct horse";
    private const string Lost = "This message is lost";

    private readonly TestHost _host = new();
    private readonly LoopbackDns _dns = new();
    private readonly ImapClient _imap = new();
    private RunningNode _node = null!;
    private string _object = "";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private IMailFolder Inbox => _imap.Inbox!;

    private string Moved => Path.Combine(_host.Root, "moved");

    public async ValueTask InitializeAsync()
    {
        MasterKeyFiles.Create(_host.MasterKeyFile);
        var bucket = Directory.CreateDirectory(Path.Combine(_host.Root, "bucket")).FullName;
        _node = new()
        {
            Resolver = _dns.EndPoint,
            Settings =
            {
                ["Store:MasterKeyFile"] = _host.MasterKeyFile, ["Store:Objects:Directory"] = bucket,
                ["Store:Objects:CacheSize"] = "0",
                ["Imap:Bindings:0:Name"] = "imap", ["Imap:Bindings:0:Endpoint"] = "127.0.0.1:0",
                ["Imap:LoginType"] = "PlainTextLogin", ["Pop3:LoginType"] = "PlainTextLogin",
            },
        };
        await _node.InitializeAsync();
        await CommandRun.ToAsync(_node, "domain", "add", "example.test");
        await CommandRun.ToAsync(_node, "user", "add", Ann, "--password", Password);
        await LogInAsync(_imap, "imap");
        await AppendAsync("keyless", 1);
        ((SealedBodyStore)_node.Node.Store.Bodies).Secrets.Use(DataKey.Generate(), encrypts: true);
        await AppendAsync("missing", 30_000);
        await AppendAsync("intact", 1);
        _object = Directory.GetFiles(bucket, "*", SearchOption.AllDirectories)
            .Single(file => file.Contains("/bodies/", StringComparison.Ordinal));
        File.Move(_object, Moved);
        await CommandRun.ToAsync(_node, "store", "audit", "--confirm-losses");
    }

    public async ValueTask DisposeAsync()
    {
        _imap.Dispose();
        await _node.DisposeAsync();
        await _dns.DisposeAsync();
        _host.Dispose();
    }

    [Fact]
    public async Task Imap_shows_a_notice_until_the_object_is_put_back()
    {
        const MessageSummaryItems Items = MessageSummaryItems.Envelope | MessageSummaryItems.BodyStructure;
        await Inbox.OpenAsync(FolderAccess.ReadWrite, Token);

        Assert.Equal(3u, Assert.Single(await Inbox.SearchAsync(SearchQuery.BodyContains("needle"), Token)).Id);
        Assert.Equal(1u, Assert.Single(await Inbox.SearchAsync(SearchQuery.SubjectContains(Lost), Token)).Id);
        Assert.Equal(
            [Lost, Lost, "intact"], (await Inbox.FetchAsync(0, -1, Items, Token)).Select(one => one.Envelope!.Subject));
        using var notice = await Inbox.GetMessageAsync(1, Token);
        Assert.Contains("> Subject: missing", notice.TextBody, StringComparison.Ordinal);

        File.Move(Moved, _object);
        await Inbox.AddFlagsAsync(0, MessageFlags.Deleted, silent: true, Token);
        await Inbox.ExpungeAsync(Token);
        Assert.Equal(
            ["missing", "intact"], (await Inbox.FetchAsync(0, -1, Items, Token)).Select(one => one.Envelope!.Subject));
        Assert.Equal(2, (await Inbox.SearchAsync(SearchQuery.BodyContains("needle"), Token)).Count);
    }

    [Fact]
    public async Task Pop3_retrieves_notices_and_deletes_them()
    {
        using var pop3 = new Pop3Client();
        await LogInAsync(pop3, "pop3");

        Assert.Equal([Lost, Lost, "intact"], (await pop3.GetMessagesAsync(0, 3, Token)).Select(one => one.Subject));
        Assert.Equal(Lost, (await pop3.GetMessageHeadersAsync(0, Token))[HeaderId.Subject]);
        await pop3.DeleteMessagesAsync(0, 2, Token);
        await pop3.DisconnectAsync(quit: true, Token);

        await Inbox.OpenAsync(FolderAccess.ReadOnly, Token);
        Assert.Single(await Inbox.SearchAsync(SearchQuery.All, Token));
    }

    [Theory]
    [InlineData("maildir")]
    [InlineData("mbox")]
    public async Task An_export_has_the_notices_and_counts_them(string format)
    {
        var path = Path.Combine(_host.Root, "export");

        var run = await CommandRun.ToAsync(_node, "export", "mailbox", Ann, path, "--format", format);

        Assert.Contains("2 of the messages are lost", run.Output + run.Error, StringComparison.Ordinal);
        var files = new DirectoryInfo(path).GetFiles("*", SearchOption.AllDirectories);
        var lines = files.SelectMany(file => File.ReadLines(file.FullName)).ToList();
        Assert.Equal((2, 1), (lines.Count(line => line == $"Subject: {Lost}"), lines.Count(line => line == "needle")));
        Assert.All(
            files.Where(file => file.Directory!.Name == "cur"),
            file => Assert.Contains($",S={file.Length}:", file.Name, StringComparison.Ordinal));
    }

    [Fact]
    public async Task An_interrupted_audit_resumes_with_its_findings()
    {
        using var client = _node.Client();
        await InterruptAsync();
        File.Move(Moved, _object);

        await AssertAuditAsync("Missing: 1. Damaged: 1. Orphaned: 0. This includes an interrupted run");
        await AssertAuditAsync("Missing: 0. Damaged: 1. Orphaned: 0.\n");
        await InterruptAsync();
        await AssertAuditAsync("Missing: 0. Damaged: 1. Orphaned: 0.\n", "--restart");
        await InterruptAsync();
        await AssertAuditAsync("Missing: 0. Damaged: 0. Orphaned: 0.\n", "--quick");

        // The first step checks the rows, and leaves the listing of the bucket to the next.
        async Task InterruptAsync()
        {
            using var step = await client.PostAsync("/admin/v1/store/audit", null, Token);
            Assert.Equal(HttpStatusCode.OK, step.StatusCode);
        }

        async Task AssertAuditAsync(string expected, params string[] options) => Assert.Contains(
            expected, (await CommandRun.ToAsync(_node, ["store", "audit", .. options])).Output,
            StringComparison.Ordinal);
    }

    private async Task LogInAsync(MailService client, string listener)
    {
        var endpoint = _node.Node.Listeners.First(one => one.Binding == listener).Endpoint;
        client.LocalEndPoint = TestClient.EndPoint;
        await client.ConnectAsync(endpoint.Address.ToString(), endpoint.Port, SecureSocketOptions.None, Token);
        await client.AuthenticateAsync(new SaslMechanismPlain(Ann, Password), Token);
    }

    private async Task AppendAsync(string subject, int lines)
    {
        using var text = new MemoryStream(Encoding.ASCII.GetBytes(
            $"Subject: {subject}\r\n\r\n{string.Concat(Enumerable.Repeat("needle\r\n", lines))}"));
        using var message = await MimeMessage.LoadAsync(text, Token);
        await Inbox.AppendAsync(new AppendRequest(message), Token);
    }
}
