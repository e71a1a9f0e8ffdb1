using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.OAuth;

/// <summary>Sends mail through a smart host that takes only access tokens.</summary>
[Trait("Group", "sending")]
public sealed class OAuthSmartHostTests : IDisposable
{
    private const string Account = "relay@example.test";

    private readonly Workplace _workplace = new();
    private readonly TokenServer _tokens = new() { User = Account };
    private readonly ConcurrentQueue<string> _received = [];

    public void Dispose()
    {
        _tokens.Dispose();
        _workplace.Dispose();
    }

    [Theory]
    [InlineData("XOAUTH2")]
    [InlineData("OAUTHBEARER")]
    public void A_token_is_cached_and_renewed_and_mail_waits_for_the_provider_and_the_daily_limit(string mechanism)
    {
        using LineServer host = new(usesTls: false, (input, output) => Serve(mechanism, input, output));
        using Node node = Node.Start(Settings(host, $"\"client_secret\": \"{TokenServer.Secret}\""));

        Send(node, "a@one.test", () => _received.Count == 1);
        Send(node, "b@two.test", () => _received.Count == 2);
        Assert.Single(_tokens.Grants);
        _tokens.RevokeAll();
        Send(node, "c@three.test", () => _received.Count == 3);
        Assert.Equal(2, _tokens.Grants.Count);
        Send(node, "limit@four.test", () => IsQueued(node, "Daily user sending limit"));
        _tokens.RevokeAll();
        _tokens.Outages = 1000;
        Send(node, "d@five.test", () => IsQueued(node, "refused the token request with status 503"));

        Assert.Empty(node.Mailbox(1));
    }

    [Fact]
    public void A_reload_keeps_a_replaced_refresh_token_and_applies_a_changed_file()
    {
        using LineServer host = new(usesTls: false, (input, output) => Serve("XOAUTH2", input, output));
        using Node node = Node.Start(Settings(host, "\"refresh_token\": \"first\""));
        Send(node, "a@one.test", () => _received.Count == 1);

        node.Admin("reload");
        _tokens.RevokeAll();
        Send(node, "b@two.test", () => _received.Count == 2);

        _workplace.Write("oauth.json", _tokens.ClientFile($"\"client_secret\": \"{TokenServer.Secret}\""));
        node.Admin("reload");
        Send(node, "c@three.test", () => _received.Count == 3);
        Assert.Equal(["refresh_token", "refresh_token", "client_credentials"], _tokens.Grants);
    }

    [Fact]
    public void A_file_without_credentials_stops_the_start_and_fails_check_config()
    {
        using LineServer host = new(usesTls: false, (_, _) => { });
        NodeSettings settings = Settings(host, "\"comment\": \"none\"");

        ToolResult[] results =
        [
            Node.Refused(settings),
            Tool.Try(Programs.MailCluster, null, "check-config", "--config", settings.WriteConfiguration()),
        ];

        Assert.All(results, result => Assert.Equal(78, result.ExitCode));
        Assert.All(results, result =>
            Assert.Contains("Set \"client_secret\"", result.Output, StringComparison.Ordinal));
    }

    private static bool IsQueued(Node node, string error) =>
        node.Admin("queue", "list", "--json").Contains(error, StringComparison.Ordinal);

    private static void Send(Node node, string recipient, Func<bool> isDone)
    {
        Submission.Send(node, 1, $"From: {Node.User(1)}\r\nSubject: test\r\n\r\nbody\r\n", recipient);
        Until.True(isDone, $"the mail for {recipient} was tried");
    }

    private NodeSettings Settings(LineServer host, string members)
    {
        NodeSettings settings = new(_workplace);
        settings.Root["Outbound"] = JsonNode.Parse($$"""
            {
              "Enabled": true, "Resolvers": ["{{host.Endpoint}}"],
              "Routes": [{ "Hosts": ["{{host.Endpoint}}"], "Tls": "None", "User": "{{Account}}",
                "OAuthFile": "{{_workplace.Write("oauth.json", _tokens.ClientFile(members))}}" }]
            }
            """);
        return settings;
    }

    /// <summary>Ends the login after one message, as if the token had expired, but keeps the connection.</summary>
    private void Serve(string mechanism, StreamReader input, StreamWriter output)
    {
        output.WriteLine("220 relay.test");
        bool isLoggedOut = false;
        while (input.ReadLine() is { } line && line != "QUIT")
        {
            if (isLoggedOut && line != "RSET")
            {
                output.WriteLine("530 5.7.57 Client not authenticated to send mail");
            }
            else if (line == $"AUTH {mechanism}")
            {
                output.WriteLine("334 ");
                if (!_tokens.Accepts(input.ReadLine() ?? ""))
                {
                    output.WriteLine("334 eyJzdGF0dXMiOiI0MDEifQ==");
                    output.WriteLine(input.ReadLine() == (mechanism == "XOAUTH2" ? "" : "AQ==") ? "535 5.7.8 No"
                        : "501 No");
                    return;
                }

                output.WriteLine("235 2.7.0 Accepted");
            }
            else if (line.Contains("<limit@", StringComparison.Ordinal))
            {
                output.WriteLine("550 5.4.5 Daily user sending limit exceeded.");
                return;
            }
            else if (line == "DATA")
            {
                output.WriteLine("354 Go ahead");
                while (input.ReadLine() is not (null or "."))
                {
                }

                output.WriteLine("250 2.0.0 Queued");
                _received.Enqueue(line);
                isLoggedOut = true;
            }
            else
            {
                output.WriteLine(line.StartsWith("EHLO", StringComparison.Ordinal)
                    ? $"250-relay.test\r\n250 AUTH PLAIN {mechanism}" : "250 Ok");
            }
        }
    }
}
