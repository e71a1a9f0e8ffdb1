using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using MailKit;
using MailKit.Net.Imap;
using MailKit.Security;
using MimeKit;
using Xunit;

namespace MailCluster.Integration.Migration;

/// <summary>A user keeps working on a real Dovecot, and each pass makes the mailbox here the same again.</summary>
[Trait("Group", "imports")]
public sealed class ImportPassTests(ITestOutputHelper output) : IDisposable
{
    private const int Rounds = 4;
    private const int ChangesPerRound = 25;

    private static readonly string User = Node.User(1);

    private readonly Workplace _workplace = new();
    private int _names;

    public void Dispose() => _workplace.Dispose();

    [Theory]
    [InlineData("maildir")]
    [InlineData("mdbox")]
    public void Every_pass_brings_the_seeded_changes_and_keeps_UIDs_and_POP3_ids(string format)
    {
        int seed = TestSeed.Get();
        output.WriteLine($"MAILCLUSTER_SEED={seed}");
        Random random = new(seed);
        int pop3s = FreePort.OnLoopback().Port;
        using Dovecot dovecot = new(_workplace, hasImap: true, settings: $$"""
            mail_location = {{format}}:{{_workplace.File("mail")}}/%u
            mail_fsync = never
            service pop3-login {
              inet_listener pop3s {
                port = {{pop3s}}
              }
            }
            """);
        NodeSettings settings = new(_workplace);
        settings.Root["Imap"] = JsonNode.Parse("""
            { "Bindings": [ { "Name": "imaps", "Endpoint": "127.0.0.1:0", "Tls": "Implicit" } ] }
            """);
        using Node node = Node.Start(settings);
        string[] source = format == "maildir" ? ["maildir", dovecot.Maildir(User), "--uidl-from", "dovecot"]
            :
            [
                "imap", "--from", dovecot.Imap.ToString(), "--pop3-from", $"127.0.0.1:{pop3s}", "--insecure",
                "--password-file", _workplace.Write("password", Dovecot.Password),
            ];
        using ImapClient old = Connect(dovecot.Imap, Dovecot.Password);
        Create(old, "Empty").Subscribe(TestContext.Current.CancellationToken);
        HashSet<string> copied = [];
        for (int round = 1; round <= Rounds; round++)
        {
            Change(old, random);
            Dictionary<string, ImapFolderContent> there = ImapMailbox.Read(dovecot.Imap, User, Dovecot.Password);
            string[] subjects = [.. there.Values.SelectMany(folder => folder.Messages, (_, each) => each.Subject)];

            JsonNode report = Pass(node, source);

            AssertSame(dovecot, there, node);
            Assert.Equal(subjects.Count(subject => !copied.Contains(subject)), report["imported"]!.GetValue<int>());
            copied.UnionWith(subjects);
        }

        JsonNode idle = Pass(node, source);
        Assert.All(
            (string[])["imported", "moved", "flagged", "deleted", "subscriptions", "withNewUid", "changedOnBothSides"],
            name => Assert.Equal((name, 0), (name, idle[name]!.GetValue<int>())));
    }

    [Fact]
    public void A_last_pass_corrects_the_POP3_ids_that_the_first_did_not_read()
    {
        int pop3s = FreePort.OnLoopback().Port;
        using Dovecot dovecot = new(_workplace, hasImap: true, settings: $$"""
            service pop3-login {
              inet_listener pop3s {
                port = {{pop3s}}
              }
            }
            """);
        NodeSettings settings = new(_workplace);
        settings.Root["Imap"] = JsonNode.Parse("""
            { "Bindings": [ { "Name": "imaps", "Endpoint": "127.0.0.1:0", "Tls": "Implicit" } ] }
            """);
        using Node node = Node.Start(settings);
        using ImapClient old = Connect(dovecot.Imap, Dovecot.Password);
        using MimeMessage twin = new() { Subject = "twin", Body = new TextPart { Text = "text" } };
        foreach (int zone in (int[])[-8, 0, 13])
        {
            DateTimeOffset date = new(2017, 7, 18, 12, 33, 30, TimeSpan.FromHours(zone));
            old.Inbox!.Append(new AppendRequest(twin, MessageFlags.None, date), TestContext.Current.CancellationToken);
        }

        string[] source =
        [
            User, "--imap", dovecot.Imap.ToString(), "--insecure", "--cache", _workplace.File("cache"),
            "--password-file", _workplace.Write("password", Dovecot.Password),
        ];
        string[] withIds = [.. source, "--pop3-from", $"127.0.0.1:{pop3s}"];
        node.Admin("move", "hold", User);
        node.Admin(["move", "run", .. source]);

        ToolResult verified = AdminCommand.Try(node, ["move", "verify", .. withIds]);
        Assert.Equal(3, verified.Output.Split("different: unique-id").Length - 1);

        // A stopped POP3 server holds up the move only while messages lack their ids.
        string[] finishWithoutPop3 = ["move", "run", .. source, "--pop3-from", $"{FreePort.OnLoopback()}", "--finish"];
        ToolResult refused = AdminCommand.Try(node, finishWithoutPop3);
        Assert.Equal(1, refused.ExitCode);
        Assert.Contains("unreadable: unique-ids of POP3", refused.Output, StringComparison.Ordinal);
        node.Admin(["move", "run", .. withIds]);
        node.Admin(["move", "verify", .. withIds]);
        node.Admin(finishWithoutPop3);

        AssertSame(dovecot, ImapMailbox.Read(dovecot.Imap, User, Dovecot.Password), node);
    }

    [Fact]
    public void Passes_that_alternate_between_Maildir_and_IMAP_copy_each_message_once_with_namespaces_and_metadata()
    {
        int seed = TestSeed.Get();
        output.WriteLine($"MAILCLUSTER_SEED={seed}");
        (Random random, CancellationToken token) = (new(seed), TestContext.Current.CancellationToken);
        using Dovecot dovecot = new(_workplace, hasImap: true, settings: $$"""
            mail_fsync = never
            imap_metadata = yes
            mail_attribute_dict = file:{{_workplace.File("mail")}}/%u/dovecot-attributes
            namespace inbox {
              inbox = yes
            }
            namespace vault {
              prefix = Vault.
              list = no
              location = maildir:{{_workplace.File("mail")}}/vault
            }
            namespace again {
              prefix = mail.
              list = no
              alias_for =
            }
            """);
        NodeSettings settings = new(_workplace);
        settings.Root["Imap"] = JsonNode.Parse("""
            { "Bindings": [ { "Name": "imaps", "Endpoint": "127.0.0.1:0", "Tls": "Implicit" } ] }
            """);
        using Node node = Node.Start(settings);
        string password = _workplace.Write("password", Dovecot.Password);
        string[] imap = ["imap", "--from", dovecot.Imap.ToString(), "--insecure", "--password-file", password];
        string[] maildir = ["maildir", dovecot.Maildir(User)];
        dovecot.Admin("mailbox create", User, "Vault.2019");
        dovecot.SaveInto(User, "Vault.2019", "Subject: old\r\n\r\nbody\r\n");
        using ImapClient old = Connect(dovecot.Imap, Dovecot.Password);
        MetadataTag colour = new("/shared/vendor/example/colour");
        IMailFolder[] folders = [old.Inbox!, Create(old, "Work")];
        foreach (string[] source in (string[][])[imap, maildir, imap, [.. imap, "--user", User.ToUpperInvariant()]])
        {
            for (int change = 0; change < 12; change++)
            {
                Append(folders[change % 2]);
                ChangeMessage(folders[random.Next(2)], folders[random.Next(2)], random);
            }

            string name = NewName();
            folders[1].Rename(folders[1].ParentFolder!, name, token);
            folders[1].SetMetadata([new(colour, $"{name}\r\n")], token);
            old.SetMetadata([new(MetadataTag.PrivateComment, name)], token);

            output.WriteLine(Pass(node, source).ToJsonString());

            Dictionary<string, ImapFolderContent> here =
                ImapMailbox.Read(node.Endpoint("imaps"), User, Node.Password(1));
            Assert.All(
                ImapMailbox.Read(dovecot.Imap, User, Dovecot.Password),
                there => Assert.Equal(there.Value.Messages, here[there.Key].Messages));
            Assert.Equal(
                [name, "INBOX", "Vault/2019"],
                here.Keys.Where(key => here[key].Messages.Count > 0).Order(StringComparer.Ordinal));
            using ImapClient client = Connect(node.Endpoint("imaps"), Node.Password(1));
            Assert.Equal(name, client.GetMetadata(MetadataTag.PrivateComment, token));
            Assert.Equal($"{name}\r\n", client.GetFolder(name, token).GetMetadata(colour, token));
        }
    }

    private static ImapClient Connect(IPEndPoint imap, string password)
    {
        ImapClient client = new()
        {
            ServerCertificateValidationCallback = (_, certificate, _, _) => certificate is not null,
            CheckCertificateRevocation = false,
        };
        client.Connect(imap.Address.ToString(), imap.Port, SecureSocketOptions.SslOnConnect);
        client.Authenticate(User, password);
        return client;
    }

    private static IMailFolder Create(ImapClient client, string name) =>
        client.GetFolder(client.PersonalNamespaces[0]).Create(name, isMessageFolder: true)!;

    private static JsonNode Pass(Node node, string[] source)
    {
        ToolResult result = AdminCommand.Try(
            node, ["import", .. source, "--mirror", "--yes", "--json", "--mailbox", User]);
        Assert.True(result.ExitCode == 0, result.Output);
        return JsonNode.Parse(result.Output)!;
    }

    private static void AssertSame(Dovecot dovecot, Dictionary<string, ImapFolderContent> there, Node node)
    {
        Dictionary<string, ImapFolderContent> here = ImapMailbox.Read(node.Endpoint("imaps"), User, Node.Password(1));
        Assert.Equal(
            there.Keys.Concat(["Archive", "Drafts", "Junk", "Sent", "Trash"]).Order(StringComparer.Ordinal),
            here.Keys.Order(StringComparer.Ordinal));
        foreach ((string name, ImapFolderContent folder) in there)
        {
            Assert.Equal(Describe(folder), Describe(here[name]));
        }

        Assert.Equal(
            Maildrop.Read(dovecot.Pop3, User, Dovecot.Password).Select(message => (message.Uidl, message.Text)),
            node.Mailbox(1).Select(message => (message.Uidl, message.Text)));

        static string Describe(ImapFolderContent folder) =>
            JsonSerializer.Serialize(folder with { IsSubscribed = folder.IsSubscribed || folder.Name == "INBOX" });
    }

    private static List<IMailFolder> FoldersOf(ImapClient client) =>
    [
        .. client.GetFolders(client.PersonalNamespaces[0]).Where(folder => folder.Name is not ("INBOX" or "Empty"))
            .OrderBy(folder => folder.FullName, StringComparer.Ordinal).Prepend(client.Inbox!),
    ];

    private static void ChangeMessage(IMailFolder folder, IMailFolder other, Random random)
    {
        folder.Open(FolderAccess.ReadWrite);
        if (folder.Search(MailKit.Search.SearchQuery.All) is { Count: > 0 } uids)
        {
            UniqueId uid = uids[random.Next(uids.Count)];
            switch (random.Next(5))
            {
                case 0 or 1:
                    HashSet<string> keywords = [.. ((string[])["Paid", "$Label1"]).Where(_ => random.Next(3) == 0)];
                    folder.SetFlags(uid, (MessageFlags)random.Next(8), keywords, silent: true);
                    break;
                case 2 or 3:
                    folder.MoveTo(uid, other);
                    break;
                default:
                    folder.AddFlags(uid, MessageFlags.Deleted, silent: true);
                    folder.Expunge([uid]);
                    break;
            }
        }

        folder.Close();
    }

    private void Change(ImapClient client, Random random)
    {
        if (FoldersOf(client) is [_, _, _, ..] before && random.Next(2) == 0)
        {
            before[random.Next(1, before.Count)].Delete();
        }

        Append(client.Inbox!);
        for (int change = 0; change < ChangesPerRound; change++)
        {
            List<IMailFolder> folders = FoldersOf(client);
            IMailFolder folder = folders[random.Next(folders.Count)];
            switch (random.Next(12))
            {
                case 0:
                    Create(client, NewName());
                    break;
                case 1 when folder != client.Inbox:
                    string former = folder.Name;
                    folder.Rename(folder.ParentFolder!, NewName());
                    if (random.Next(2) == 0)
                    {
                        Create(client, former);
                    }

                    break;
                case 2 when random.Next(2) == 0:
                    folder.Subscribe();
                    break;
                case 2:
                    folder.Unsubscribe();
                    break;
                case < 6:
                    Append(folder);
                    break;
                default:
                    ChangeMessage(folder, folders[random.Next(folders.Count)], random);
                    break;
            }
        }
    }

    private string NewName() => string.Create(CultureInfo.InvariantCulture, $"B\u00fcro {++_names}");

    /// <summary>Messages have no Message-ID, and many have the same size and date.</summary>
    private void Append(IMailFolder folder)
    {
        using MemoryStream text = new(Encoding.ASCII.GetBytes(
            string.Create(CultureInfo.InvariantCulture, $"Subject: {++_names:D3}\r\n\r\nbody\r\n")));
        using MimeMessage message = MimeMessage.Load(text);
        folder.Append(message, MessageFlags.None, DateTimeOffset.FromUnixTimeSeconds(1_719_400_000));
    }
}
