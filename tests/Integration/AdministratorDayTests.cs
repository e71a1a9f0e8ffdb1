using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration;

/// <summary>
/// Follows the manual and --help through an administrator's day: an upgrade, the migration of three tenants, a
/// certificate renewal, a complaint, a password reset and a test restore.
/// </summary>
[Trait("Group", "operations")]
public sealed class AdministratorDayTests : IDisposable
{
    private const string Sender = "sender@elsewhere.test";
    private const string Ann = "ann@smith.example";
    private const string Joe = "joe@jones.example";
    private const string Eva = "eva@weber.example";

    private readonly Workplace _workplace = new();

    /// <summary>The current password of each user who reads mail.</summary>
    private readonly Dictionary<string, string> _passwords = new()
    {
        ["alice@example.test"] = "a plain password",
        [Ann] = "ann's own",
        ["bob@smith.example"] = "bob \"the\" builder; 2",
        [Joe] = "Hello world!",
        [Eva] = "abc",
    };

    public void Dispose() => _workplace.Dispose();

    [Fact]
    public void An_administrator_upgrades_adds_tenants_traces_a_complaint_and_restores()
    {
        Tool.Require("openssl");
        RenewCertificate();
        using Node node = Upgrade();
        MoveInFromSpreadsheet(node);
        MoveInFromDovecot(node);
        MoveInByHash(node);
        string old = ShownCertificate(node.Pop3s);
        string renewed = RenewCertificate();
        AnswerComplaint(node);
        ResetPassword(node);
        Assert.NotEqual(old, renewed);
        Until.True(() => ShownCertificate(node.Pop3s) == renewed, "POP3 shows the renewed certificate");
        Assert.Equal(renewed, ShownCertificate(node.Endpoint("submissions")));
        RestoreElsewhere(node);
        Assert.Equal(0, node.Stop());
    }

    /// <summary>Starts this version on the data directory of 0.3.0 and checks that all mail is there.</summary>
    private Node Upgrade()
    {
        string old = Path.Combine(AppContext.BaseDirectory, "Stored", "0.3.0");
        Directory.CreateDirectory(_workplace.DataDirectory);
        Tool.Run("tar", "-xzf", Path.Combine(old, "sqlite.tar.gz"), "-C", _workplace.DataDirectory);
        NodeSettings settings = new(_workplace) { SeedUsers = 0 };
        settings.Root["Tls"] = new JsonObject
        {
            ["Certificates"] = new JsonArray(new JsonObject
            {
                ["CertificateFile"] = _workplace.File("cert.pem"),
                ["KeyFile"] = _workplace.File("key.pem"),
            }),
        };
        Node node = Node.Start(settings);
        JsonNode expected = JsonNode.Parse(File.ReadAllText(Path.Combine(old, "expected.json")))!;
        Assert.Equal(
            expected["sqlite"]!["alice@example.test"]!["messages"]!.AsArray().Select(one => (string?)one!["uidl"]),
            Read(node, "alice@example.test").Select(message => message.Uidl));
        return node;
    }

    /// <summary>Imports a CSV file as a spreadsheet saves it in a locale with a decimal comma.</summary>
    private void MoveInFromSpreadsheet(Node node)
    {
        string users = _workplace.Write("smith.csv", "\uFEFF" + """
            Name;Email;Password;Aliases
            "Smith; Ann";ann@smith.example;{SSHA512}DrpJYgYkdgmvE7ZhFeQZqY11AP1+Q/iq3h/EGNek3oW8iSFMMnY6ZAakDjCiJC2yuUN24bHk0O2Vlt+BsofVVmFiY2Q=;info@smith.example
            Bob;bob@smith.example;"bob ""the"" builder; 2";

            """.ReplaceLineEndings("\r\n"));
        string text = node.Admin("import", "users", users, "--tenant", "Smith & Sons");
        Assert.Contains("2 users, 1 aliases and 1 new domains were imported", text, StringComparison.Ordinal);
        MoveMail(node, Ann);
        MoveMail(node, "bob@smith.example");
    }

    private void MoveInFromDovecot(Node node)
    {
        string users = _workplace.Write("passwd", """
            joe:{SHA512-CRYPT}$6$saltstring$svn8UoSVapNtMuq1ukKS4tPQd8iKwSMHWjl/O817G3uBnIFNjnQJuesI68u4OTLiBFdcbYEdFCoEOfaS35inz1:5000:5000::/var/vmail/joe::

            """);
        node.Admin("import", "users", users, "--domain", "jones.example", "--tenant", "Jones Ltd");
        MoveMail(node, Joe);
    }

    private void MoveInByHash(Node node)
    {
        node.Admin("domain", "add", "weber.example", "--tenant", "Weber GmbH");
        node.Admin("user", "add", Eva, "--hash", "$2a$06$If6bvum7DFjUnE9p2uDeDu0YHzrHM6tf.iqN8.yx.jNN1ILEf7h0i");
        MoveMail(node, Eva);
    }

    /// <summary>Imports a message that Dovecot has already served. The user reads it with the old password.</summary>
    private void MoveMail(Node node, string user)
    {
        string maildir = _workplace.File($"vmail/{user}");
        Directory.CreateDirectory(Path.Combine(maildir, "cur"));
        Directory.CreateDirectory(Path.Combine(maildir, "new"));
        File.WriteAllText(Path.Combine(maildir, "cur", "1700000000.M1P1.old:2,S"), $"Subject: old\n\nfor {user}\n");
        File.WriteAllText(Path.Combine(maildir, "dovecot-uidlist"), "3 V1700000000 N8\n7 :1700000000.M1P1.old\n");
        node.Admin("import", "maildir", maildir, "--mailbox", user, "--uidl-from", "dovecot");
        StoredMessage moved = Assert.Single(Read(node, user));
        Assert.Equal(("000000076553f100", $"Subject: old\r\n\r\nfor {user}\r\n"), (moved.Uidl, moved.Text));
    }

    /// <summary>Traces two messages that Ann misses. One had a wrong address, and she has read the other.</summary>
    private void AnswerComplaint(Node node)
    {
        string id;
        using (Dialogue smtp = Dialogue.Smtp(node.Smtp))
        {
            smtp.Ask($"MAIL FROM:<{Sender}>", "250");
            smtp.Ask("RCPT TO:<anne@smith.example>", "550");
            smtp.Ask($"RCPT TO:<{Ann}>", "250");
            smtp.Ask("DATA", "354");
            smtp.Send("Subject: the offer\r\n\r\ntext\r\n");
            id = smtp.Ask(".", "250").TrimEnd().Split(' ')[^1];
            smtp.Ask("QUIT", "221");
        }

        Assert.Equal(2, Read(node, Ann).Count);

        string refused = node.Admin("trace", "--address", Sender, "--event", "refused", "--since", "1h");
        string line = Assert.Single(refused.Split('\n', StringSplitOptions.RemoveEmptyEntries));
        Assert.Contains("to <anne@smith.example>: 550 5.1.1 User unknown", line, StringComparison.Ordinal);

        string[] story = node.Admin("trace", "--id", id).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(["delivered", "fetched"], story.Select(row => row.Split('\t')[1]));
        Assert.Contains($"from <{Sender}> at 127.0.0.1 to <{Ann}>", story[0], StringComparison.Ordinal);
        Assert.Contains($"by {Ann} at 127.0.0.1", story[1], StringComparison.Ordinal);
    }

    /// <summary>Without a terminal to prompt on, the command generates a password and prints it.</summary>
    private void ResetPassword(Node node)
    {
        string made = node.Admin("user", "passwd", Ann).Trim().Split(' ')[^1];
        using (Dialogue pop3 = Dialogue.Connect(node.Pop3))
        {
            pop3.Expect("+OK");
            pop3.Ask($"USER {Ann}", "+OK");
            pop3.Ask($"PASS {_passwords[Ann]}", "-ERR");
        }

        _passwords[Ann] = made;
        Assert.Equal(2, Read(node, Ann).Count);
    }

    private static string ShownCertificate(IPEndPoint port)
    {
        using Dialogue dialogue = Dialogue.Connect(port, tls: true);
        return dialogue.ServerCertificate.Thumbprint;
    }

    /// <summary>Replaces the configured certificate files and returns the new thumbprint.</summary>
    private string RenewCertificate()
    {
        string certificate = _workplace.File("cert.pem");
        Tool.Run(
            "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "90",
            "-subj", "/CN=mx1.example.test", "-keyout", _workplace.File("key.pem"), "-out", certificate);
        using X509Certificate2 made = X509CertificateLoader.LoadCertificateFromFile(certificate);
        return made.Thumbprint;
    }

    /// <summary>Takes a backup while the node is running and restores it into an empty directory.</summary>
    private void RestoreElsewhere(Node node)
    {
        string file = _workplace.File("evening.db");
        node.Admin("backup", file);
        using Workplace empty = new();
        NodeSettings settings = new(empty) { SeedUsers = 0 };
        Tool.Run(Programs.MailCluster, "restore", file, "--config", settings.WriteConfiguration());
        using Node restored = Node.Start(settings);
        foreach (string user in _passwords.Keys)
        {
            List<StoredMessage> messages = Read(node, user);
            Assert.NotEmpty(messages);
            Assert.Equal(
                messages.Select(message => (message.Uidl, message.Text)),
                Read(restored, user).Select(message => (message.Uidl, message.Text)));
        }
    }

    private List<StoredMessage> Read(Node node, string user) => Maildrop.Read(node.Pop3, user, _passwords[user]);
}
