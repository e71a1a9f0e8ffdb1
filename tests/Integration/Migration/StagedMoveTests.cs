using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Migration;

/// <summary>Moves a domain from Postfix and Dovecot with the commands of docs/moving.md, while mail arrives.</summary>
[Trait("Group", "imports")]
[Trait("Tier", "drill")]
public sealed partial class StagedMoveTests(ITestOutputHelper output) : IDisposable
{
    private const string Heading = "Move without a door";

    private static readonly string Ann = Node.User(1);
    private static readonly string Bob = Node.User(2);

    private readonly Workplace _old = new();
    private readonly Workplace _new = new();
    private readonly OtherHosts _hosts = new();
    private readonly ConcurrentQueue<string> _sent = [];
    private readonly Lock _sending = new();

    public void Dispose()
    {
        _hosts.Dispose();
        _new.Dispose();
        _old.Dispose();
    }

    [Fact]
    public async Task A_domain_moves_in_stages_and_no_client_downloads_anything_again()
    {
        Tool.Require("mbsync", "getmail");
        string users = _old.Write("users", $"{Login(1)}\n{Login(2)}\n");
        string transport = _old.Write("transport", "");
        using Dovecot dovecot = new(
            _old, hasImap: true, settings: $"passdb {{\n  driver = passwd-file\n  args = {users}\n}}");
        IPEndPoint oldSmtp = _hosts.AddHost("old.test");
        using PostfixHost postfix = StartPostfix(oldSmtp, transport);
        using Node node = StartNode();
        ManualSteps manual = ManualFor(users, oldSmtp);
        string[] first = ["read later", "file me", "delete me", "keep 1", "keep 2", "keep 3", "keep 4", "keep 5"];
        Fill(dovecot, first);
        Mbsync mbsync = new(_old.File("mbsync"), dovecot.Imap, _old.File("cert.pem"), 1);
        mbsync.Run();

        Array.ForEach(["import users", "relay set", "relay trust", "move start"], step => manual.Run(node, step));
        using CancellationTokenSource stop = new();
        Task arriving = Task.Run(() => SendUntil(node, stop.Token), TestContext.Current.CancellationToken);
        Until.True(
            () => Subjects(dovecot.Imap, 1).Contains("new 2") && Subjects(dovecot.Imap, 2).Contains("new 2"),
            "relayed mail reaches Dovecot");
        dovecot.Admin("index", Bob, "INBOX");
        Assert.Matches($@"{Bob}: ([2-9]|\d\d+) messages", manual.Run(node, "move run"));

        // Ann keeps working on the old server, and her clients see mail that the first pass has not copied.
        Work(mbsync, dovecot);
        Getmail(dovecot.Pop3, 1);
        Getmail(dovecot.Pop3, 2);
        string[] cached = Cached();
        Assert.Contains("0 changes of logins", manual.Run(node, "import users"), StringComparison.Ordinal);
        manual.Run(node, "move hold");
        Redirect(Ann, Login(2));
        output.WriteLine(manual.Run(node, "move run"));

        // This sender still uses the old MX record, and its SPF record does not cover the old server.
        Send(oldSmtp, "x@strict.test", "passed on");
        mbsync.Serve(node.Endpoint("imaps"), Path.Combine(_new.DataDirectory, "tls", "cert.pem"), 1);
        mbsync.Run();
        Getmail(dovecot.Pop3, 2);

        Assert.Contains("0 changes of logins", manual.Run(node, "import users"), StringComparison.Ordinal);
        manual.Run(node, "move hold");
        Redirect("example.test", "");
        output.WriteLine(manual.Run(node, "move run"));
        await stop.CancelAsync();
        await arriving;
        manual.Run(node, "relay remove");
        manual.AssertDone();

        AssertInbox(node, 1, [.. first.Except(["file me", "delete me"]), .. _sent]);
        AssertInbox(node, 2, ["old", .. _sent]);
        mbsync.Run();
        Assert.Subset(Cached().ToHashSet(), cached.ToHashSet());
        Assert.Equal(Subjects(node.Endpoint("imaps"), 1), mbsync.Subjects("INBOX"));
        Assert.Equal(["draft", "file me"], mbsync.Subjects("Work"));
        Assert.Equal(
            "Seen, Flagged",
            ImapMailbox.Read(node.Endpoint("imaps"), Ann, Node.Password(1))["INBOX"].Messages[0].Flags);
        Assert.All([1, 2], user => Assert.Equal(Subjects(node.Endpoint("imaps"), user), Getmail(node.Pop3, user)));

        void Redirect(string name, string remainingLogins)
        {
            int sent = _sent.Count;
            Until.True(() => _sent.Count >= sent + 2, "mail has been held");
            Reroute(node, postfix, transport, name);
            File.WriteAllText(users, $"{remainingLogins}\n");
        }
    }

    private static void Fill(Dovecot dovecot, string[] subjectsOfAnn)
    {
        Array.ForEach(subjectsOfAnn, subject => dovecot.Save(Ann, $"Subject: {subject}\n\ntext\n"));
        dovecot.Save(Bob, "Subject: old\n\ntext\n");
        dovecot.Admin("mailbox create", Ann, "Work", "Empty");
    }

    private static void Work(Mbsync mbsync, Dovecot dovecot)
    {
        mbsync.Flag("INBOX", "read later", "FS");
        mbsync.Flag("INBOX", "delete me", "T");
        mbsync.Add("Work", "draft");
        dovecot.Admin("move", Ann, "Work", "mailbox", "INBOX", "subject", "file me");
        mbsync.Run();
    }

    private static string Login(int user) => $"{Node.User(user)}:{{PLAIN}}{Node.Password(user)}";

    private static string[] Subjects(IPEndPoint imaps, int user) =>
    [
        .. ImapMailbox.Read(imaps, Node.User(user), Node.Password(user))["INBOX"].Messages
            .Select(message => message.Subject).Order(StringComparer.Ordinal),
    ];

    private static void AssertInbox(Node node, int user, string[] expected)
    {
        string[] found = [];
        Until.True(
            () => !expected.Except(found = Subjects(node.Endpoint("imaps"), user)).Any(), "all mail has arrived",
            state: () => string.Join(", ", expected.Except(found)));
        Assert.Equal(expected.Order(StringComparer.Ordinal), found);
    }

    /// <summary>Lists mbsync's files without their flags. A second download would get another name.</summary>
    private string[] Cached() =>
    [
        .. Directory.EnumerateFiles(_old.File("mbsync/mail"), "*,U=*", SearchOption.AllDirectories)
            .Select(path => Path.GetFileName(path).Split(':')[0]),
    ];

    /// <summary>
    /// No mail is sent meanwhile, because Postfix defers a message for a minute if a reload interrupts its delivery.
    /// </summary>
    private void Reroute(Node node, PostfixHost postfix, string transport, string name)
    {
        lock (_sending)
        {
            Until.True(
                () => node.Admin("relay", "show", "example.test").Contains("messages: 0.", StringComparison.Ordinal),
                "the relayed mail has left");
            Until.True(() => postfix.IsQueueEmpty, "Postfix has delivered its queue", state: postfix.LogForFailure);
            File.WriteAllText(transport, $"{name} smtp:[127.0.0.1]:{node.Smtp.Port}\n");
            postfix.Reload();
        }
    }

    private void SendUntil(Node node, CancellationToken stop)
    {
        for (int number = 1; number <= 2000 && !stop.WaitHandle.WaitOne(300); number++)
        {
            lock (_sending)
            {
                Send(node.Smtp, "x@far.test", string.Create(CultureInfo.InvariantCulture, $"new {number}"));
            }
        }
    }

    private void Send(IPEndPoint to, string sender, string subject)
    {
        using Dialogue smtp = Dialogue.Smtp(to);
        Sending.Envelope(smtp, sender, "", Ann, Bob);
        smtp.Ask("DATA", "354");
        smtp.Ask($"From: {sender}\r\nSubject: {subject}\r\n\r\ntext\r\n.", "250");
        _sent.Enqueue(subject);
    }

    /// <summary>Fetches by POP3, leaving the mail on the server, and returns the subjects of all runs.</summary>
    private string[] Getmail(IPEndPoint pop3, int user)
    {
        string folder = _old.File($"getmail-{user}");
        Directory.CreateDirectory(folder);

        // The new server would take over the name and port, after which getmail names its record of fetched mail.
        foreach (string record in Directory.GetFiles(folder, "oldmail-*"))
        {
            File.Move(record, Port().Replace(record, pop3.Port.ToString(CultureInfo.InvariantCulture)), true);
        }

        File.WriteAllText(Path.Combine(folder, "rc"), $"""
            [retriever]
            type = SimplePOP3Retriever
            server = {pop3.Address}
            port = {pop3.Port}
            username = {Node.User(user)}
            password = {Node.Password(user)}
            [destination]
            type = MDA_external
            path = /bin/sh
            arguments = ("-c", "cat >> {folder}/fetched; {Support.Getmail.AwaitGetmail}")
            allow_root_commands = true
            [options]
            read_all = false
            """ + "\n");
        ToolResult result = Tool.TryInHome("getmail", folder, "--getmaildir", folder, "--rcfile", "rc");
        Assert.True(result.ExitCode == 0, result.Output);
        return
        [
            .. File.ReadLines($"{folder}/fetched").Where(line => line.StartsWith("Subject: ", StringComparison.Ordinal))
                .Select(line => line["Subject: ".Length..]).Order(StringComparer.Ordinal),
        ];
    }

    private ManualSteps ManualFor(string users, IPEndPoint oldSmtp) => new("moving.md", Heading, new()
    {
        ["/etc/dovecot/users"] = users, ["/var/vmail"] = _old.File("mail"), ["192.0.2.1"] = "127.0.0.1",
        ["old.example.com"] = oldSmtp.ToString(), ["ann@"] = "user0001@", ["example.com"] = "example.test",
    });

    private PostfixHost StartPostfix(IPEndPoint at, string transport) => new(
        at, "example.test", $"inline:{{ {Ann}={Ann}/, {Bob}={Bob}/ }}",
        $"virtual_mailbox_base = {_old.File("mail")}", "virtual_uid_maps = static:65534",
        "virtual_gid_maps = static:65534", $"transport_maps = texthash:{transport}");

    private Node StartNode()
    {
        NodeSettings settings = new(_new) { SeedUsers = 0 };
        ImapNode.Configure(settings);
        _hosts.Connect(settings);
        settings.Gateway["SenderChecks"] = "Policy";
        _hosts.Dns.AddText("strict.test", "v=spf1 -all");
        _hosts.Dns.AddText("_dmarc.strict.test", "v=DMARC1; p=reject");
        return Node.Start(settings);
    }

    [GeneratedRegex(@"(?<=oldmail-127\.0\.0\.1-)\d+")]
    private static partial Regex Port();
}
