using System.Net;
using System.Text;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.OAuth;

/// <summary>A node for the imports of one test class. Each test has its own users.</summary>
public sealed class ImportNode : IDisposable
{
    private readonly Workplace _workplace = new();

    public ImportNode()
    {
        NodeSettings settings = new(_workplace) { SeedUsers = 10 };
        settings.Root["Imap"] = System.Text.Json.Nodes.JsonNode.Parse("""
            { "Bindings": [ { "Name": "imaps", "Endpoint": "127.0.0.1:0", "Tls": "Implicit" } ] }
            """);
        Running = Node.Start(settings);
    }

    internal Node Running { get; }

    public void Dispose()
    {
        Running.Dispose();
        _workplace.Dispose();
    }
}

/// <summary>Imports with OAuth from Dovecot, and from a server that imitates Microsoft 365 and Gmail.</summary>
[Trait("Group", "imports")]
public sealed class OAuthImportTests(ImportNode node) : IClassFixture<ImportNode>, IDisposable
{
    private readonly Workplace _workplace = new();
    private readonly TokenServer _tokens = new();

    public void Dispose()
    {
        _tokens.Dispose();
        _workplace.Dispose();
    }

    [Theory]
    [InlineData("xoauth2", 1)]
    [InlineData("oauthbearer", 2)]
    public void Dovecot_accepts_the_token_of_a_service_account(string mechanism, int user)
    {
        string oauth2 = _workplace.Write("oauth2.conf", $"""
            introspection_url = {_tokens.Url}introspect
            introspection_mode = post
            active_attribute = active
            active_value = true
            """ + "\n");
        using Dovecot dovecot = new(_workplace, hasImap: true, settings: $$"""
            auth_mechanisms = {{mechanism}}
            passdb {
              driver = oauth2
              args = {{oauth2}}
            }
            """);
        dovecot.Deliver(Node.User(user), "new/1719400001.M1P2.host", "Subject: one\n\nbody\n");

        Import(dovecot.Imap, user, 0, "--oauth-file", _workplace.Write("key.json", _tokens.ServiceAccountFile()));

        Assert.Equal(["INBOX: one"], Contents(user));
        Assert.Equal(["jwt-bearer"], _tokens.Grants);
    }

    [Fact]
    public void Expired_tokens_throttling_and_a_busy_provider_lose_no_message()
    {
        using ScriptedImap old = new(_tokens) { Folders = { ["INBOX"] = ("", [1, 2]), ["All"] = ("\\All", [1, 2]) } };
        old.Faults.Enqueue(("STATUS", "BAD User is authenticated but not connected."));
        old.Faults.Enqueue(("EXAMINE", "NO Request is throttled. Suggested Backoff Time: 20 milliseconds"));
        old.Faults.Enqueue(("BODY.PEEK", "* BYE Session invalidated - AccessTokenExpired"));
        old.Faults.Enqueue(("BODY.PEEK", "BAD Request is throttled. Suggested Backoff Time: 20 milliseconds"));
        old.Faults.Enqueue(("BODY.PEEK", "* BYE Connection closed. 14"));
        _tokens.Outages = 2;

        string output = Import(old.Endpoint, 3, 0, "--oauth-file", File("\"refresh_token\": \"first\""));

        Assert.Empty(old.Faults);
        Assert.Equal(["INBOX: 1", "INBOX: 2"], Contents(3));
        Assert.Equal(3, _tokens.Grants.Count);
        Assert.Contains("20 milliseconds Waiting until", output, StringComparison.Ordinal);
        Assert.Contains("All (a virtual folder)", output, StringComparison.Ordinal);
    }

    [Fact]
    public void A_gmail_message_is_stored_once_and_one_without_a_label_goes_to_the_archive()
    {
        using ScriptedImap old = Gmail();
        string file = File($"\"client_secret\": \"{TokenServer.Secret}\"");

        Import(old.Endpoint, 4, 0, "--oauth-file", file);
        Import(old.Endpoint, 4, 0, "--oauth-file", file);

        Assert.Equal(
            ["Archive: 5", "B&APw-ro 2: 3 Work", "INBOX: 1 B&APw-ro_2 Work", "Sent Mail: 2 Work", "Work: 4"],
            Contents(4).Select(line => line.Replace("\u00fc", "&APw-", StringComparison.Ordinal)));
        Assert.Equal([1, 2, 3, 4, 5], old.Downloads.Order());
    }

    [Fact]
    public void With_copy_labels_every_label_has_all_its_messages()
    {
        using ScriptedImap old = Gmail();
        string command = $"test $MAILCLUSTER_IMPORT_USER = {Node.User(5)} && echo {_tokens.Issue(Node.User(5))}";

        Import(old.Endpoint, 5, 0, "--token-command", command, "--copy-labels");

        Assert.Equal(
            ["Archive: 5", "INBOX: 1", "Sent Mail: 2", "Work: 1", "Work: 2", "Work: 3", "Work: 4"],
            Contents(5).Where(line => line[0] != 'B'));
    }

    [Fact]
    [Trait("Tier", "drill")]
    public void A_move_from_gmail_follows_labels_and_loses_no_message_that_is_archived_during_a_pass()
    {
        using ScriptedImap old = Gmail();
        string user = _tokens.User = Node.User(10);
        string file = File($"\"client_secret\": \"{TokenServer.Secret}\"");
        node.Running.Admin("move", "hold", user);
        string[] pop3 = ["--pop3-from", old.Endpoint.ToString()];
        Assert.Contains("--pop3-from needs a password", Run(64, pop3), StringComparison.Ordinal);
        Import(old.Endpoint, 10, 64, ["--oauth-file", file, .. pop3]);
        Run(0);

        old.AtAllMail = () => old.Folders["Work"] = ("", [1, 2, 3]);
        Assert.Contains("Skipped the deletions", Run(1, "--mirror", "--yes"), StringComparison.Ordinal);
        old.Folders.Remove("[Gmail]/All Mail");
        Assert.Contains("Skipped the deletions", Run(1, "--mirror", "--yes"), StringComparison.Ordinal);
        old.Folders["[Gmail]/All Mail"] = ("\\All", [1, 2, 3, 4, 6]);
        old.Folders["INBOX"] = ("", [1, 6]);
        old.AtAllMail = () => old.Folders["INBOX"] = ("", []);
        Assert.Contains("Skipped the end of the move", Run(1, "--finish"), StringComparison.Ordinal);
        Run(0, "--finish", "--mirror");

        Assert.Equal(
            ["Archive: 4", "Archive: 6", "B\u00fcro 2: 1 Work", "B\u00fcro 2: 3 Work", "Sent Mail: 2 Work"],
            Contents(10));
        Assert.Equal([1, 2, 3, 4, 5, 6], old.Downloads.Order());

        string Run(int exitCode, params string[] options)
        {
            ToolResult result = Tool.Try(Programs.MailCluster, null,
            [
                "move", "run", user, "--imap", old.Endpoint.ToString(), "--insecure", "--oauth-file", file, .. options,
                "--config", node.Running.Configuration, "--url", node.Running.Http.ToString(),
            ]);
            Assert.True(result.ExitCode == exitCode, $"exit code {result.ExitCode}\n{result.Output}");
            return result.Output;
        }
    }

    [Fact]
    public void An_import_that_stopped_at_a_daily_limit_resumes()
    {
        using ScriptedImap old = Gmail();
        old.Faults.Enqueue(("BODY.PEEK", "OK done"));
        old.Faults.Enqueue(("BODY.PEEK", "NO [OVERQUOTA] Account exceeded command or bandwidth limits."));
        string[] options = ["--oauth-file", File($"\"client_secret\": \"{TokenServer.Secret}\""), "--max-wait", "1m"];

        string theirs = Import(old.Endpoint, 6, 66, options);
        string ours = Import(old.Endpoint, 6, 66, [.. options, "--daily-limit", "1K"]);
        Import(old.Endpoint, 6, 0, options);

        Assert.Contains("bandwidth limits. Run the import again later", theirs, StringComparison.Ordinal);
        Assert.Contains("The daily download limit is reached.", ours, StringComparison.Ordinal);
        Assert.Equal(5, Contents(6).Count);
    }

    [Fact]
    public void A_user_signs_in_once_with_a_device_code()
    {
        using ScriptedImap old = new(_tokens) { Folders = { ["INBOX"] = ("", [1]) } };
        old.Faults.Enqueue(("BODY.PEEK", "* BYE Session invalidated - AccessTokenExpired"));

        string output = Import(
            old.Endpoint, 7, 0, "--oauth-file", File($"\"device_authorization_uri\": \"{_tokens.Url}device\""));

        Assert.Contains("enter the code ABCD", output, StringComparison.Ordinal);
        Assert.Equal(["device_code", "refresh_token"], _tokens.Grants);
    }

    [Theory]
    [InlineData("\"client_secret\": \"hunter2\"", "status 400: invalid_grant. Explained.")]
    [InlineData("\"client_secret\": hunter2", "Line 1 is not valid JSON")]
    [InlineData("\"client_sekret\": \"hunter2\"", "Set \"client_secret\"")]
    [InlineData("\"client_email\": \"a\", \"private_key\": \"hunter2\"", "must be an unencrypted RSA key")]
    [InlineData("\"device_authorization_uri\": \"ftp://127.0.0.1/\"", "must be an https URL")]
    public void A_wrong_file_is_explained_without_its_secret(string members, string expected)
    {
        using ScriptedImap old = new(_tokens);

        string output = Import(old.Endpoint, 8, 66, "--oauth-file", File(members));

        Assert.Contains(expected, output, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", output, StringComparison.Ordinal);
    }

    private ScriptedImap Gmail() => new(_tokens)
    {
        IsGmail = true,
        Folders =
        {
            ["INBOX"] = ("", [1]), ["B&APw-ro 2"] = ("", [1, 3]), ["Work"] = ("", [1, 2, 3, 4]),
            ["[Gmail]"] = ("\\Noselect", []), ["[Gmail]/All Mail"] = ("\\All", [1, 2, 3, 4, 5]),
            ["[Gmail]/Sent Mail"] = ("\\Sent", [2]), ["[Gmail]/Important"] = ("\\Important", [1, 5]),
            ["[Gmail]/Starred"] = ("\\Flagged", [5]),
        },
    };

    /// <summary>Writes the file as PowerShell does, in UTF-16.</summary>
    private string File(string members)
    {
        System.IO.File.WriteAllText(_workplace.File("oauth.json"), _tokens.ClientFile(members), Encoding.Unicode);
        return _workplace.File("oauth.json");
    }

    private List<string> Contents(int user) =>
    [
        .. ImapMailbox.Read(node.Running.Endpoint("imaps"), Node.User(user), Node.Password(user)).Values
            .SelectMany(folder => folder.Messages, (folder, message) => string.Join(
                ' ', [$"{folder.Name}: {message.Subject}", .. message.Flags.Split(' ').Except(["Seen", "None"])]))
            .Order(StringComparer.Ordinal),
    ];

    private string Import(IPEndPoint from, int user, int exitCode, params string[] options)
    {
        _tokens.User = Node.User(user);
        ToolResult result = AdminCommand.Try(
            node.Running,
            ["import", "imap", "--from", from.ToString(), "--insecure", "--mailbox", Node.User(user), .. options]);
        Assert.True(result.ExitCode == exitCode, $"exit code {result.ExitCode}\n{result.Output}");
        return result.Output;
    }
}
