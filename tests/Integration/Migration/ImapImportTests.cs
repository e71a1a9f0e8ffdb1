using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Migration;

/// <summary>Imports accounts from a running Dovecot. IMAP must then show the same mail, each message once.</summary>
[Trait("Group", "imports")]
public sealed class ImapImportTests : IDisposable
{
    private readonly Workplace _workplace = new();

    public void Dispose() => _workplace.Dispose();

    [Fact]
    [Trait("Tier", "drill")]
    public void A_domain_is_moved_with_one_command_that_compares_folders_and_resumes_after_a_failure()
    {
        using Dovecot dovecot = new(_workplace, hasImap: true);
        (string ann, string bob) = (Node.User(1), Node.User(2));
        Fill(dovecot, ann);
        dovecot.Save(bob, "Subject: one\r\n\r\nbody\r\n");
        using Node node = Start();
        string list = _workplace.Write("list.csv", $"user,password\n{bob},wrong\n");
        string password = _workplace.Write("master", Dovecot.Password);
        node.Admin("move", "start", ann, bob);
        Assert.Contains("Run \"move hold\"", Run(1, "--finish"), StringComparison.Ordinal);
        Assert.Contains("need %u or %n", Run(64, "--login", "admin"), StringComparison.Ordinal);
        node.Admin("move", "hold", ann, bob);
        node.Deliver(2, "Subject: waits\r\n\r\nbody\r\n");

        string first = Run(1, "--finish", "--list", list);
        Assert.Contains($"1 of 2 mailboxes are incomplete, such as {bob}", first, StringComparison.Ordinal);
        AssertSame(dovecot, node, ann);
        string second = Run(0, "--finish", "--mirror");

        Assert.Contains($"{bob}\tINBOX\t1\t1\t22\t22\tequal", second, StringComparison.Ordinal);
        Assert.DoesNotContain(ann, second, StringComparison.Ordinal);
        Until.True(() => node.Mailbox(2).Count == 2, "the held message is delivered");
        dovecot.Save(bob, "Subject: late\r\n\r\nbody\r\n");
        Assert.Contains($"{bob}\tINBOX\t2\t3\t", Run(0, "--late", "--mirror"), StringComparison.Ordinal);

        string Run(int exitCode, params string[] more)
        {
            ToolResult result = Tool.Try(
                Programs.MailCluster, null,
                [
                    "move", "run", ann, bob, "--imap", dovecot.Imap.ToString(), "--insecure", "--password-file",
                    password, "--config", node.Configuration, "--url", node.Http.ToString(), .. more,
                ]);
            Assert.True(result.ExitCode == exitCode, result.Output);
            return result.Output;
        }
    }

    [Fact]
    public void A_verification_by_IMAP_finds_planted_differences_in_every_namespace_and_no_others()
    {
        using Dovecot dovecot = new(_workplace, hasImap: true, settings: $$"""
            mail_attribute_dict = file:%h/dovecot-attributes
            imap_metadata = yes
            namespace inbox {
              inbox = yes
            }
            namespace vault {
              prefix = Vault.
              location = maildir:{{_workplace.File("mail")}}/vault
            }
            """);
        string ann = Node.User(1);
        Fill(dovecot, ann);
        dovecot.Deliver(ann, "cur/1719400003.M1P2.host:2,", "no header\nand no last line end");
        dovecot.Deliver(ann, "cur/1719400004.M1P2.host:2,", "Subject : \u00e9\0\nbroken line\nTo:\n\tx\n\nbody\n");
        using Node node = Start();
        string[] source =
        [
            ann, "--imap", dovecot.Imap.ToString(), "--insecure", "--cache", _workplace.File("cache"),
            "--password-file", _workplace.Write("master", Dovecot.Password),
        ];
        node.Admin(["move", "run", .. source]);
        node.Admin(["move", "verify", "--content", .. source]);
        dovecot.Admin("mailbox create", ann, "Vault.2019");
        dovecot.SaveInto(ann, "Vault.2019", "Subject: old\r\n\r\nbody\r\n");
        dovecot.Admin("flags remove", ann, "later", "mailbox", "Sent", "all");
        dovecot.Admin("mailbox subscribe", ann, "Not subscribed");
        dovecot.Admin("mailbox metadata set", ann, "Sent", "/private/comment", "gr\u00fcn\nand more");
        dovecot.Admin("mailbox metadata set", ann, "-s", "", "/private/comment", "mine");

        ToolResult result = Tool.Try(
            Programs.MailCluster, null,
            ["move", "verify", .. source, "--config", node.Configuration, "--url", node.Http.ToString()]);

        Assert.Equal(1, result.ExitCode);
        Assert.Equal(
            [
                "different flags Sent, UID 1", "different subscription Not subscribed", "missing folder Vault/2019",
                "missing message Vault/2019, UID 1", "missing metadata /private/comment",
                "missing metadata Sent /private/comment",
            ],
            result.Output.Split('\n').Select(line => line.Split(": "))
                .Where(parts => parts[0] == ann && parts[1] != "explained").Select(parts => $"{parts[1]} {parts[2]}")
                .Order(StringComparer.Ordinal));
        node.Admin("move", "hold", ann);
        node.Admin(["move", "run", "--finish", .. source]);
    }

    [Fact]
    public void An_account_is_copied_unchanged_and_a_final_pass_adds_late_mail()
    {
        using Dovecot dovecot = new(_workplace, hasImap: true);
        string user = Node.User(1);
        Fill(dovecot, user);
        using Node node = Start();

        Assert.Contains("5 messages", Import(node, dovecot, 0, "--dry-run").Output, StringComparison.Ordinal);
        Assert.Empty(node.Mailbox(1));
        string text = Import(node, dovecot, 0).Output;

        Assert.Contains("5 messages", text, StringComparison.Ordinal);
        Assert.DoesNotContain("UIDVALIDITY", text, StringComparison.Ordinal);
        AssertSame(dovecot, node, user);
        node.Deliver(1, "Subject: ours\r\n\r\nbody\r\n");
        dovecot.Save(user, "Subject: late\r\n\r\nbody\r\n");
        using JsonDocument last = JsonDocument.Parse(Import(node, dovecot, 0, "--json").Output);
        Assert.Equal(1, last.RootElement.GetProperty("imported").GetInt32());
        Assert.Equal(5, last.RootElement.GetProperty("alreadyThere").GetInt32());
        ImapFolderContent before = ImapMailbox.Read(dovecot.Imap, user, Dovecot.Password)["INBOX"];
        ImapFolderContent after = ImapMailbox.Read(node.Endpoint("imaps"), user, Node.Password(1))["INBOX"];
        Assert.Equal(before.UidValidity, after.UidValidity);
        Assert.Equal(before.Messages.SkipLast(1), after.Messages.SkipLast(2));
        Assert.Equal(["ours", "late"], after.Messages.TakeLast(2).Select(message => message.Subject));
        Assert.DoesNotContain(before.Messages[^1].Uid, after.Messages.Select(message => message.Uid));
    }

    [Fact]
    public void Public_folders_are_named_and_left_out_but_a_personal_one_with_a_similar_name_is_copied()
    {
        using Dovecot dovecot = new(_workplace, hasImap: true, settings: $$"""
            namespace inbox {
              inbox = yes
            }
            namespace {
              type = public
              prefix = Public.
              location = maildir:{{_workplace.File("mail")}}/public
            }
            """);
        foreach (string folder in new[] { "Public.News", "Publications" })
        {
            dovecot.Admin("mailbox create", Node.User(1), folder);
            dovecot.SaveInto(Node.User(1), folder, $"Subject: {folder}\r\n\r\nbody\r\n");
        }

        using Node node = Start();

        Assert.Contains("left out: Public (public folders", Import(node, dovecot, 0).Output, StringComparison.Ordinal);
        Assert.Equal(
            ["Publications"],
            ImapMailbox.Read(node.Endpoint("imaps"), Node.User(1), Node.Password(1)).Keys
                .Where(name => name.StartsWith("Public", StringComparison.Ordinal)));
    }

    [Fact]
    public void Folders_with_wildcards_in_their_names_keep_their_names_and_messages()
    {
        using Dovecot dovecot = new(_workplace, hasImap: true);
        string user = Node.User(1);
        foreach (string folder in new[] { "50% off", "50 off", "*Important", "Important" })
        {
            dovecot.Admin("mailbox create", user, "-s", folder);
            dovecot.SaveInto(user, folder, $"Subject: {folder}\r\n\r\nbody\r\n");
        }

        dovecot.Save(user, "Subject: inbox\r\n\r\nbody\r\n");
        using Node node = Start();

        Assert.Contains("5 messages", Import(node, dovecot, 0).Output, StringComparison.Ordinal);
        AssertSame(dovecot, node, user);
    }

    [Fact]
    [Trait("Tier", "drill")]
    public async Task A_killed_and_restarted_import_copies_every_message_once()
    {
        const int Messages = 1500;
        using Dovecot dovecot = new(_workplace, hasImap: true);
        string user = Node.User(1);
        FillMany(dovecot, user, "", Messages);
        FillMany(dovecot, user, ".Archive", Messages / 2);
        NodeSettings settings = Settings();
        Node node = Node.Start(settings);
        settings.Root["Http"]!["Endpoint"] = node.Endpoint("http").ToString();
        try
        {
            using (Process importer = Process.Start(ImportStart(node, dovecot))!)
            {
                Until.True(() => importer.HasExited || Count(node) >= 200, "200 messages are there");
                importer.Kill();
                importer.WaitForExit();
            }

            Assert.InRange(Count(node), 200, Messages - 1);
            ProcessStartInfo start = ImportStart(node, dovecot, "--json");
            Task<ToolResult> import = Task.Run(() => Tool.Try(start, null), TestContext.Current.CancellationToken);
            int enough = Count(node) + 200;
            Until.True(() => import.IsCompleted || Count(node) >= enough, $"{enough} messages are there");
            node.KillNow();
            node.Dispose();
            node = Node.Start(settings);
            ToolResult result = await import;

            Assert.True(result.ExitCode == 0, result.Output);
            AssertSame(dovecot, node, user);
        }
        finally
        {
            node.Dispose();
        }
    }

    [Fact]
    public void A_failed_account_does_not_stop_the_other_accounts()
    {
        using Dovecot dovecot = new(_workplace, hasImap: true);
        Fill(dovecot, Node.User(1));
        Fill(dovecot, Node.User(2));
        using Node node = Start();
        string list = _workplace.Write(
            "accounts.csv",
            $"user,mailbox,password\n{Node.User(1)},{Node.User(1)},wrong\n{Node.User(2)},{Node.User(2)},\n");

        ToolResult result = Tool.Try(ImportStart(node, dovecot, ["--list", list], isOne: false), null);

        Assert.Equal(1, result.ExitCode);
        Assert.Contains($"refused the login of {Node.User(1)}", result.Output, StringComparison.Ordinal);
        Assert.Contains("1 of 2 accounts could not be imported", result.Output, StringComparison.Ordinal);
        Assert.Empty(node.Mailbox(1));
        AssertSame(dovecot, node, Node.User(2), 2);
    }

    [Fact]
    public void A_copy_failure_is_reported_with_an_exit_code()
    {
        using Dovecot dovecot = new(_workplace, hasImap: true);
        using Node node = Start();
        string wrong = _workplace.Write("wrong", "wrong\n");
        ProcessStartInfo start = ImportStart(node, dovecot);
        start.ArgumentList.Remove("--insecure");

        ToolResult unchecked_ = Tool.Try(start, null);
        ToolResult refused = Import(node, dovecot, 66, "--password-file", wrong);

        Assert.Equal(66, unchecked_.ExitCode);
        Assert.Contains("--insecure", unchecked_.Output, StringComparison.Ordinal);
        Assert.Contains("refused the login", refused.Output, StringComparison.Ordinal);
    }

    [Fact]
    public void Every_documented_IMAP_import_command_works()
    {
        using Dovecot dovecot = new(_workplace, hasImap: true);
        Fill(dovecot, Node.User(1));
        using Node node = Start();
        string list = _workplace.Write("accounts.csv", $"user,mailbox\n{Node.User(1)},{Node.User(1)}\n");
        const string Prefix = "mailcluster import imap --from mail.old.test ";
        List<string> commands = [.. File.ReadLines(Path.Combine(Programs.Root, "docs/import.md"))
            .Select(line => line.Trim()).Where(line => line.StartsWith(Prefix, StringComparison.Ordinal))];
        Assert.Equal(4, commands.Count);
        node.Admin("shared-mailbox", "add", "public@example.test");
        foreach (string command in commands)
        {
            string[] words = command[Prefix.Length..]
                .Replace("alice@example.test", Node.User(1), StringComparison.Ordinal)
                .Replace("accounts.csv", list, StringComparison.Ordinal).Split(' ');
            ToolResult result = Tool.Try(ImportStart(node, dovecot, words, isOne: false), null);

            // This Dovecot has no public folders. AclImportTests imports some with the same options.
            bool isExpected = !words.Contains("--public") ? result.ExitCode == 0
                : result.Output.Contains("shows this user no public folders", StringComparison.Ordinal);
            Assert.True(isExpected, $"{command}\n{result.Output}");
        }

        AssertSame(dovecot, node, Node.User(1));
    }

    private static void AssertSame(Dovecot dovecot, Node node, string user, int number = 1)
    {
        Dictionary<string, ImapFolderContent> there = ImapMailbox.Read(dovecot.Imap, user, Dovecot.Password);
        Dictionary<string, ImapFolderContent> here =
            ImapMailbox.Read(node.Endpoint("imaps"), user, Node.Password(number));
        Assert.True(there.Count > 1, "Dovecot has no folders");
        Assert.Equal(
            Maildrop.Read(dovecot.Pop3, user, Dovecot.Password).Select(message => message.Text),
            node.Mailbox(number).Select(message => message.Text));
        foreach ((string name, ImapFolderContent folder) in there)
        {
            Assert.Contains(name, here.Keys);
            Assert.Equal(folder.Messages, here[name].Messages);
            Assert.Equal(folder.UidValidity, here[name].UidValidity);
            Assert.True(name == "INBOX" || folder.IsSubscribed == here[name].IsSubscribed, name);
        }
    }

    private static void Fill(Dovecot dovecot, string user)
    {
        dovecot.Deliver(user, "cur/1719400000.M1P2.host:2,S", "Subject: first\n\n.\nFrom here\n");
        dovecot.Deliver(user, "new/1719400001.M1P2.host", "Subject: second\n\nbody\n");
        dovecot.Deliver(
            user, "cur/1719400002.M1P2.host:2,FR",
            $"Subject: large\n\n{string.Concat(Enumerable.Repeat(new string('x', 70) + "\n", 80_000))}");
        dovecot.Admin("mailbox create", user, "-s", "Sent", "Entw\u00fcrfe.2024");
        dovecot.Admin("mailbox create", user, "Not subscribed");
        dovecot.SaveInto(user, "Sent", "Subject: sent\r\n\r\nbody\r\n");
        dovecot.SaveInto(user, "Entw\u00fcrfe.2024", "Subject: draft\r\n\r\nbody\r\n");
        dovecot.Admin("flags add", user, "\\Seen $Forwarded later", "mailbox", "Sent", "all");
    }

    private static void FillMany(Dovecot dovecot, string user, string folder, int messages)
    {
        string maildir = Path.Combine(dovecot.Maildir(user), folder);
        foreach (string place in new[] { "cur", "new", "tmp" })
        {
            Directory.CreateDirectory(Path.Combine(maildir, place));
        }

        for (int number = 0; number < messages; number++)
        {
            File.WriteAllText(
                Path.Combine(maildir, "cur", $"{1719400000 + number}.M1P2.host:2,{(number % 2 == 0 ? "S" : "")}"),
                $"Subject: {number}\n\n{new string('x', number % 300 == 0 ? 200_000 : number % 500)}\n");
        }

        Tool.Run("chown", "-R", "65534:65534", dovecot.Maildir(user));
    }

    private static int Count(Node node) => Maildrop.Count(node.Pop3, Node.User(1), Node.Password(1));

    private NodeSettings Settings()
    {
        NodeSettings settings = new(_workplace);
        settings.Root["Imap"] = JsonNode.Parse("""
            { "Bindings": [ { "Name": "imaps", "Endpoint": "127.0.0.1:0", "Tls": "Implicit" } ] }
            """);
        return settings;
    }

    private Node Start() => Node.Start(Settings());

    private ToolResult Import(Node node, Dovecot dovecot, int expected, params string[] arguments)
    {
        ToolResult result = Tool.Try(ImportStart(node, dovecot, arguments), null);
        Assert.True(result.ExitCode == expected, $"exit code {result.ExitCode}\n{result.Output}");
        return result;
    }

    private ProcessStartInfo ImportStart(Node node, Dovecot dovecot, params string[] arguments) =>
        ImportStart(node, dovecot, arguments, isOne: true);

    private ProcessStartInfo ImportStart(Node node, Dovecot dovecot, string[] arguments, bool isOne)
    {
        string password = _workplace.Write("password", $"{Dovecot.Password}\n");
        ProcessStartInfo start = new(Programs.MailCluster);
        string port = dovecot.Imap.Port.ToString(CultureInfo.InvariantCulture);
        foreach (string argument in (string[])
            [
                "import", "imap", "--from", $"127.0.0.1:{port}", "--insecure", .. arguments,
                .. isOne ? ["--mailbox", Node.User(1)] : Array.Empty<string>(),
                .. arguments.Contains("--password-file") ? Array.Empty<string>() : ["--password-file", password],
                "--config", node.Configuration, "--url", node.Http.ToString(),
            ])
        {
            start.ArgumentList.Add(argument);
        }

        return start;
    }
}
