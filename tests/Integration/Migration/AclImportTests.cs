using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Migration;

/// <summary>Imports the access rights and the public folders of a Dovecot with the acl plug-in.</summary>
[Trait("Group", "imports")]
public sealed class AclImportTests : IDisposable
{
    private const string Public = "public@example.test";
    private const string Mail = "Subject: one\r\n\r\nbody\r\n";

    private static readonly string Ann = Node.User(1);
    private static readonly string Bob = Node.User(2);
    private static readonly string Eva = Node.User(3);

    private readonly Workplace _workplace = new();

    public void Dispose() => _workplace.Dispose();

    [Theory]
    [InlineData("maildir")]
    [InlineData("imap")]
    public void Rights_follow_the_source_and_are_never_wider_than_there(string way)
    {
        using Dovecot dovecot = StartDovecot();
        dovecot.Admin("mailbox create", Ann, "Plans", "Denied", "Override", "Private");
        dovecot.Admin("acl set", Ann, "INBOX", $"user={Bob}", "lookup", "read", "write-seen", "create");
        dovecot.Admin("acl set", Ann, "INBOX", "user=nobody@example.test", "lookup", "read");
        dovecot.Admin("acl set", Ann, "Plans", "authenticated", "lookup", "read", "insert");
        dovecot.Admin("acl set", Ann, "Plans", "user=user0003", "lookup", "read");
        dovecot.Admin("acl set", Ann, "Denied", "anyone", "lookup", "read");
        File.AppendAllText($"{dovecot.Maildir(Ann)}/.Denied/dovecot-acl", $"# no reading\n-user={Bob} r\n");
        dovecot.Admin("acl set", Ann, "Override", $"user={Bob}", "lookup", "read");
        File.AppendAllText($"{dovecot.Maildir(Ann)}/.Override/dovecot-acl", "group-override=blocked\n");
        using Node node = Node.Start(new NodeSettings(_workplace));
        string[] source = way == "maildir" ? ["maildir", dovecot.Maildir(Ann)] : Imap(dovecot);

        Assert.Contains($"Share: INBOX with {Bob}", Run("--dry-run"), StringComparison.Ordinal);
        Assert.Empty(Shares(node, Ann));
        string report = Run();

        Assert.Equal(
            ["Denied anyone l", $"INBOX {Bob} lrsk", "Plans anyone read", $"Plans {Eva} read"], Shares(node, Ann));
        Assert.All(
            (string[])["nobody@example.test was not imported", "denies rights", "reduced to lr,", "was left out"],
            expected => Assert.Contains(expected, report, StringComparison.Ordinal));
        Assert.DoesNotContain("different: rights", Verify(), StringComparison.Ordinal);

        node.Admin("share", "remove", Ann, Eva, "--folder", "Plans");
        Assert.Contains($"different: rights Plans, {Eva}", Verify(), StringComparison.Ordinal);
        node.Admin("share", "add", Ann, Eva, "--folder", "Private");
        node.Admin("user", "add", "nobody@example.test");
        dovecot.Admin("acl delete", Ann, "INBOX", $"user={Bob}");
        Run();

        Assert.Equal(
            ["Denied anyone l", "INBOX nobody@example.test read", "Plans anyone read", $"Private {Eva} read"],
            Shares(node, Ann));
        Assert.DoesNotMatch("Share:|Share ended", Run());

        string Run(params string[] more) => Import(node, 0, [.. source, "--mailbox", Ann, .. more]);

        string Verify()
        {
            string[] from = way == "maildir" ? ["--maildir", $"{_workplace.File("mail")}/%u"]
                : ["--imap", .. source[2..]];
            return AdminCommand.Try(node, ["move", "verify", Ann, .. from, "--cache", _workplace.File("cache")]).Output;
        }
    }

    [Fact]
    public void A_list_grants_to_a_later_row_by_its_old_login_and_copies_no_folder_of_another_user()
    {
        using Dovecot dovecot = StartDovecot();
        dovecot.Admin("mailbox create", "ann", "Plans");
        dovecot.SaveInto("ann", "Plans", Mail);
        dovecot.Admin("acl set", "ann", "Plans", "user=bob", "lookup", "read");
        dovecot.Admin("mailbox status", "bob", "messages", "Shared/ann/Plans");
        using Node node = Node.Start(new NodeSettings(_workplace));

        string list = _workplace.Write("list.csv", $"user,mailbox\nann,{Ann}\nbob,{Bob}\n");
        string report = Import(node, 0, [.. Imap(dovecot), "--list", list]);

        Assert.Equal([$"Plans {Bob} read"], Shares(node, Ann));
        Assert.Contains($"{Bob}: 0 messages", report, StringComparison.Ordinal);
        Assert.Contains("Shared (public folders, or those of other users)", report, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("maildir")]
    [InlineData("imap")]
    public void Public_folders_go_into_a_shared_mailbox_with_their_rights(string way)
    {
        string root = $"{_workplace.File("mail")}/public";
        using Dovecot dovecot = StartDovecot();
        foreach (string place in (string[])["cur", "new", "tmp"])
        {
            Directory.CreateDirectory($"{root}/.News/{place}");
            Directory.CreateDirectory($"{root}/.News.2026/{place}");
        }

        File.WriteAllText($"{root}/.News/dovecot-acl", $"anyone lr\nuser={Ann} lria\n");
        File.WriteAllText($"{root}/.News.2026/dovecot-acl", $"user={Ann} lria\n");
        Tool.Run("chown", "-R", "65534:65534", root);
        dovecot.SaveInto(Ann, "Public/News/2026", Mail);
        dovecot.Save(Ann, Mail);
        using Node node = Node.Start(new NodeSettings(_workplace));
        node.Admin("shared-mailbox", "add", Public);
        string[] source = way == "maildir" ? ["maildir", root] : [.. Imap(dovecot), "--user", Ann];

        Assert.Contains(
            $"{Bob} is a user", Import(node, 1, [.. source, "--public", "--mailbox", Bob]), StringComparison.Ordinal);
        string[] arguments = [.. source, "--public", "--mailbox", Public];
        Assert.Contains($"{Public}: 1 messages", Import(node, 0, arguments), StringComparison.Ordinal);
        Assert.Contains("1 were there already", Import(node, 0, arguments), StringComparison.Ordinal);
        Assert.Equal(["News anyone read", $"News {Ann} lria", $"News/2026 {Ann} lria"], Shares(node, Public));
    }

    private static string[] Shares(Node node, string owner) =>
    [
        .. node.Admin("share", "list", owner).Split('\n')
            .Where(line => line.StartsWith("folder\t", StringComparison.Ordinal))
            .Select(line => string.Join(' ', line.Split('\t')[1..])),
    ];

    private static string Import(Node node, int exitCode, string[] arguments)
    {
        ToolResult result = AdminCommand.Try(node, ["import", .. arguments]);
        Assert.True(result.ExitCode == exitCode, result.Output);
        return result.Output;
    }

    private string[] Imap(Dovecot dovecot) =>
    [
        "imap", "--from", dovecot.Imap.ToString(), "--insecure", "--password-file",
        _workplace.Write("password", Dovecot.Password),
    ];

    private Dovecot StartDovecot() => new(_workplace, hasImap: true, settings: $$"""
        mail_plugins = acl
        protocol imap {
          mail_plugins = acl imap_acl
        }
        namespace inbox {
          inbox = yes
          separator = /
        }
        namespace others {
          type = shared
          separator = /
          prefix = Shared/%%u/
          location = maildir:{{_workplace.File("mail")}}/%%u
          subscriptions = no
          list = children
        }
        namespace public {
          type = public
          separator = /
          prefix = Public/
          location = maildir:{{_workplace.File("mail")}}/public
          subscriptions = no
        }
        plugin {
          acl = vfile
          acl_anyone = allow
          acl_shared_dict = file:{{_workplace.File("mail")}}/shared-dict
        }
        """);
}
