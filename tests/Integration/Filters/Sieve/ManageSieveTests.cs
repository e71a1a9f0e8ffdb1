using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using MailKit;
using MailKit.Net.Imap;
using PuppeteerSharp;
using Xunit;

namespace MailCluster.Integration.Filters.Sieve;

/// <summary>A node with a ManageSieve listener. Each test uses a user of its own.</summary>
public sealed class ManageSieveNode : IDisposable
{
    public ManageSieveNode()
    {
        NodeSettings settings = new(Workplace) { SeedUsers = 7 };
        ImapNode.Configure(settings);
        settings.Root["Sieve"] = new JsonObject
        {
            ["Bindings"] = new JsonArray(new JsonObject { ["Endpoint"] = "127.0.0.1:0" }),
            ["MaxConnectionsPerUser"] = 2,
        };
        Running = Node.Start(settings);
    }

    internal Workplace Workplace { get; } = new();

    internal Node Running { get; }

    public void Dispose()
    {
        Running.Dispose();
        Workplace.Dispose();
    }
}

[Trait("Group", "sieve")]
public sealed class ManageSieveTests(ManageSieveNode fixture) : IClassFixture<ManageSieveNode>
{
    private readonly Node _node = fixture.Running;

    private IPEndPoint Listener => _node.Endpoint("sieve");

    [Theory]
    [InlineData(1, "PLAIN")]
    [InlineData(2, "LOGIN")]
    public void Sieve_connect_manages_a_script_that_then_files_mail(int user, string mechanism)
    {
        const string Script = "# Grüße\nrequire [\"fileinto\", \"mailbox\"];\nfileinto :create \"Lists\";\n";
        string good = fixture.Workplace.Write($"good{user}.sieve", Script);
        string bad = fixture.Workplace.Write($"bad{user}.sieve", "keep;\nfileinto \"Lists\";\n");
        string copy = fixture.Workplace.File($"copy{user}.sieve");

        Assert.Contains("line 2: ", Connect(false, "--checkscript", "--localsieve", bad), StringComparison.Ordinal);
        Connect(true, "--upload", "--localsieve", good, "--remotesieve", "main");
        Connect(false, "--upload", "--localsieve", bad, "--remotesieve", "main");
        Connect(true, "--activate", "--remotesieve", "main");
        Assert.Contains("\"main\" ACTIVE", Connect(true, "--list"), StringComparison.Ordinal);
        Connect(true, "--download", "--localsieve", copy, "--remotesieve", "main");
        Assert.Equal(Script.TrimEnd(), File.ReadAllText(copy).TrimEnd());

        _node.Deliver(user, "From: a@elsewhere.test\r\nSubject: news\r\n\r\ntext\r\n");
        Assert.Equal(1, CountIn(user, "Lists"));

        Connect(false, "--delete", "--remotesieve", "main");
        Connect(true, "--deactivate");
        Connect(true, "--delete", "--remotesieve", "main");
        Assert.DoesNotContain("main", Connect(true, "--list"), StringComparison.Ordinal);

        string Connect(bool succeeds, params string[] words)
        {
            Tool.Require("sieve-connect");
            ToolResult result = Tool.Try("sieve-connect", Node.Password(user) + "\n", [
                "--nosrv", "-s", $"{Listener.Address}", "-p", $"{Listener.Port}", "-u", Node.User(user),
                "--notlsverify", "--passwordfd", "0", "--authmech", mechanism, .. words,
            ]);
            Assert.True(result.ExitCode == 0 == succeeds, result.Output);
            return result.Output;
        }
    }

    [Fact]
    public async Task A_filter_from_roundcube_s_page_files_mail()
    {
        using Workplace workplace = new();
        using RoundcubeServer server = new(workplace, _node.Endpoint("imaps"), _node.Endpoint("submission"), Listener);
        await using IBrowser browser = await Chromium.StartAsync(workplace);
        Roundcube roundcube = await Roundcube.LogInAsync(browser, server.Address, 3);

        Assert.Equal(["Bills"], await roundcube.AddFilterAsync("Bills", "Gebühr", "Archive"));

        _node.Deliver(3, "From: a@elsewhere.test\r\nSubject: =?utf-8?q?Ihre_Geb=C3=BChr?=\r\n\r\ntext\r\n");
        _node.Deliver(3, "From: a@elsewhere.test\r\nSubject: hello\r\n\r\ntext\r\n");
        Assert.Equal((1, 1), (CountIn(3, "Archive"), CountIn(3, "INBOX")));
    }

    [Fact]
    public void The_largest_script_comes_back_unchanged_and_only_to_its_owner()
    {
        string script = "keep;\r\n#".PadRight(1024 * 1024 - 2, 'x') + "\r\n";
        using Dialogue owner = LogIn(4, "OK");
        using Dialogue other = LogIn(5, "OK");

        Ask(owner, $"PUTSCRIPT \"large\" {{{script.Length}+}}\r\n{script}", "OK");
        Ask(owner, $"PUTSCRIPT \"large\" {{{script.Length + 1}+}}\r\n{script} ", "NO (QUOTA/MAXSIZE)");
        Ask(owner, "HAVESPACE \"larger\" 2000000", "NO (QUOTA/MAXSIZE)");
        Ask(other, "GETSCRIPT \"large\"", "NO (NONEXISTENT)");
        Ask(owner, "PUTSCRIPT \"small\" \"stop;\"", "OK");
        Ask(owner, "RENAMESCRIPT \"large\" \"small\"", "NO (ALREADYEXISTS)");
        Ask(owner, "RENAMESCRIPT \"large\" \"old\"", "OK");

        Ask(owner, "GETSCRIPT \"old\"", $"{{{script.Length}}}");
        byte[] received = new byte[script.Length];
        for (int filled = 0, read = 1; filled < received.Length && read > 0; filled += read)
        {
            read = owner.Read(received.AsSpan(filled));
        }

        Assert.Equal(script, Encoding.ASCII.GetString(received));
    }

    [Fact]
    public void Sessions_are_limited_per_user_and_end_when_the_user_is_suspended()
    {
        using Dialogue first = LogIn(6, "OK");
        using Dialogue second = LogIn(6, "OK");
        using Dialogue third = LogIn(6, "NO (TRYLATER)");
        Ask(third, "LISTSCRIPTS", "NO");

        Ask(first, "UNAUTHENTICATE", "OK");
        Until.True(() => Ask(third, Authenticate(6), "").StartsWith("OK", StringComparison.Ordinal), "a slot is free");

        _node.Admin("user", "suspend", Node.User(6));
        Assert.StartsWith("BYE \"The account is suspended", second.ReadLine(), StringComparison.Ordinal);
        Ask(first, "NOOP", "OK");
    }

    [Fact]
    public void A_redirect_to_a_missing_local_address_is_stored_with_a_warning()
    {
        using Dialogue owner = LogIn(5, "OK");
        string missing = "no" + Node.User(1);
        string warning = $"OK (WARNINGS) \"{missing} has no mailbox.\"";

        Ask(owner, $"CHECKSCRIPT \"redirect \\\"{Node.User(1)}\\\";\"", "OK \"Done");
        Ask(owner, $"CHECKSCRIPT \"redirect \\\"{missing}\\\";\"", warning);
        Ask(owner, $"PUTSCRIPT \"typo\" \"redirect \\\"{missing}\\\";\"", warning);
        Ask(owner, "DELETESCRIPT \"typo\"", "OK");
    }

    [Fact]
    public void Changes_are_audited_and_the_switch_ends_the_session()
    {
        using Dialogue owner = LogIn(7, "OK");
        Ask(owner, "PUTSCRIPT \"a\" \"invalid\"", "NO");
        Ask(owner, "PUTSCRIPT \"a\" \"keep;\"", "OK");
        Ask(owner, "SETACTIVE \"a\"", "OK");
        Ask(owner, "DELETESCRIPT \"a\"", "NO");
        Ask(owner, "RENAMESCRIPT \"a\" \"b\"", "OK");
        Ask(owner, "SETACTIVE \"\"", "OK");
        Ask(owner, "DELETESCRIPT \"b\"", "OK");

        Assert.Equal(
            ["sieve.remove", "sieve.deactivate", "sieve.rename", "sieve.activate", "sieve.put"],
            _node.Admin("audit", "--actor", Node.User(7)).Split()
                .Where(word => word.StartsWith("sieve.", StringComparison.Ordinal)));

        _node.Admin("user", "switches", Node.User(7), "--sieve", "off");
        Assert.StartsWith("BYE", owner.ReadLine(), StringComparison.Ordinal);
        LogIn(7, "NO").Dispose();
    }

    private static string Authenticate(int user) => "AUTHENTICATE \"PLAIN\" \""
        + Convert.ToBase64String(Encoding.ASCII.GetBytes($"\0{Node.User(user)}\0{Node.Password(user)}")) + "\"";

    private static string Ask(Dialogue dialogue, string command, string start)
    {
        dialogue.SendLine(command);
        string response = dialogue.ReadLine();
        Assert.StartsWith(start, response, StringComparison.Ordinal);
        return response;
    }

    private static void SkipCapabilities(Dialogue dialogue)
    {
        while (dialogue.ReadLine().StartsWith('"'))
        {
        }
    }

    private Dialogue LogIn(int user, string response)
    {
        Dialogue dialogue = Dialogue.Connect(Listener);
        SkipCapabilities(dialogue);
        Ask(dialogue, "STARTTLS", "OK");
        dialogue.UpgradeToTls();
        SkipCapabilities(dialogue);
        Ask(dialogue, Authenticate(user), response);
        return dialogue;
    }

    private int CountIn(int user, string name)
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        using ImapClient client = ImapNode.Open(_node.Endpoint("imaps"), user);
        IMailFolder folder = client.GetFolder(name, token);
        folder.Open(FolderAccess.ReadOnly, token);
        return folder.Count;
    }
}
