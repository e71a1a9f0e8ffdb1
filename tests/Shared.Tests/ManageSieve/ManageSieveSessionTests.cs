using MailCluster.Shared.ManageSieve;
using MailCluster.Shared.Sieve;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Shared.Tests.ManageSieve;

public sealed class ManageSieveSessionTests
{
    private const string Done = "OK \"Done\"\r\n";

    private readonly ManageSieveClient _client = new();

    public ManageSieveSessionTests() => _client.Send(ManageSieveClient.Login);

    [Fact]
    public void Mechanisms_are_offered_only_after_starttls_which_repeats_the_capabilities()
    {
        var client = new ManageSieveClient(isTlsActive: false);

        var clear = client.Send("capability\r\n");
        Assert.Contains("\"SASL\" \"\"\r\n", clear, StringComparison.Ordinal);
        Assert.Contains("\"STARTTLS\"\r\n", clear, StringComparison.Ordinal);
        Assert.StartsWith("NO (ENCRYPT-NEEDED) ", client.Send(ManageSieveClient.Login), StringComparison.Ordinal);

        var secure = client.Send("StartTls\r\n");
        Assert.Contains("\"SASL\" \"SCRAM-SHA-256 PLAIN LOGIN\"\r\n", secure, StringComparison.Ordinal);
        Assert.DoesNotContain("\"STARTTLS\"", secure, StringComparison.Ordinal);
        Assert.DoesNotContain("OWNER", secure, StringComparison.Ordinal);
        Assert.StartsWith("NO ", client.Send("STARTTLS\r\n"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("AUTHENTICATE \"plain\" {16+}\r\nAGFubgBzZWNyZXQ=\r\n", true)]
    [InlineData("AUTHENTICATE \"PLAIN\"\r\n{16+}\r\nAGFubgBzZWNyZXQ=\r\n", true)]
    [InlineData("AUTHENTICATE \"LOGIN\"\r\n\"YW5u\"\r\n\"c2VjcmV0\"\r\n", true)]
    [InlineData("AUTHENTICATE \"LOGIN\"\r\n\"YW5u\"\r\n\"*\"\r\n", false)]
    [InlineData("AUTHENTICATE \"LOGIN\"\r\n\"YW5u\"\r\n\"d3Jvbmc=\"\r\n", false)]
    [InlineData("AUTHENTICATE \"PLAIN\" \"?\"\r\n", false)]
    [InlineData("AUTHENTICATE \"CRAM-MD5\"\r\n", false)]
    public void Scripts_can_be_listed_only_after_a_login(string login, bool succeeds)
    {
        var client = new ManageSieveClient();

        client.Send(login);

        Assert.Equal(succeeds ? Done : "NO \"Log in first\"\r\n", client.Send("LISTSCRIPTS\r\n"));
    }

    [Fact]
    public void A_trusted_client_names_its_users_address_once_with_xclient()
    {
        var client = new ManageSieveClient { Session = { MayForward = true } };

        Assert.EndsWith($"\"XCLIENT\"\r\n{Done}", client.Send("CAPABILITY\r\n"), StringComparison.Ordinal);
        Assert.Equal("NO \"The arguments of XCLIENT are not valid\"\r\n", client.Send("XCLIENT ADDR=far.test\r\n"));
        Assert.Equal("NO \"Unknown command\"\r\n", client.Send("XCLIENT {6+}\r\nNOOP\r\n\r\n"));
        Assert.Equal("OK \"Updated\"\r\n", client.Send("XCLIENT ADDR=192.0.2.7 PORT=50000 SESSION=c2U= TTL=4\r\n"));
        Assert.Equal("NO \"Unknown command\"\r\n", client.Send("XCLIENT ADDR=192.0.2.8\r\n"));
        Assert.Equal("192.0.2.7", client.Session.ForwardedAddress?.ToString());
    }

    [Theory]
    [InlineData(false, "")]
    [InlineData(true, ManageSieveClient.Login)]
    [InlineData(true, ManageSieveClient.Login + "UNAUTHENTICATE\r\n")]
    public void Xclient_does_not_exist_for_other_clients_or_after_a_login(bool isTrusted, string before)
    {
        var client = new ManageSieveClient { Session = { MayForward = isTrusted } };
        client.Send(before);

        Assert.DoesNotContain("XCLIENT", client.Send("CAPABILITY\r\n"), StringComparison.Ordinal);
        Assert.Equal("NO \"Unknown command\"\r\n", client.Send("XCLIENT ADDR=192.0.2.7\r\n"));
        Assert.Null(client.Session.ForwardedAddress);
    }

    [Fact]
    public void Unauthenticate_ends_the_access_and_allows_a_new_login()
    {
        Assert.Contains("\"OWNER\" \"ann\"\r\n", _client.Send("CAPABILITY\r\n"), StringComparison.Ordinal);
        Assert.StartsWith("NO ", _client.Send(ManageSieveClient.Login), StringComparison.Ordinal);

        Assert.Equal(
            "OK \"Logged out\"\r\nNO \"Log in first\"\r\nOK \"Logged in\"\r\n",
            _client.Send($"UNAUTHENTICATE\r\nLISTSCRIPTS\r\n{ManageSieveClient.Login}"));
    }

    [Theory]
    [InlineData("AUTHENTICATE \"PLAIN\" \"AGFubgB4\"\r\n", 4, ConnectionEndReason.LogonFailures)]
    [InlineData("GET / HTTP/1.1\r\n", 21, ConnectionEndReason.ProtocolErrors)]
    [InlineData("\r\n", 21, ConnectionEndReason.ProtocolErrors)]
    [InlineData("NOOP\n", 1, ConnectionEndReason.ProtocolErrors)]
    [InlineData("NOOP {100000+}\r\n", 1, ConnectionEndReason.ProtocolErrors)]
    [InlineData("NOOP {99999999999999999999+}\r\n", 1, ConnectionEndReason.ProtocolErrors)]
    [InlineData(" {0+}\r\n", 5, ConnectionEndReason.ProtocolErrors)]
    public void A_client_beyond_a_limit_gets_bye(string line, int times, ConnectionEndReason reason)
    {
        var client = new ManageSieveClient();
        client.Send(string.Concat(Enumerable.Repeat(line, times - 1)));
        Assert.Null(client.Ended);

        Assert.StartsWith("BYE ", client.Send(line), StringComparison.Ordinal);
        Assert.Equal(reason, client.Ended);
    }

    [Theory]
    [InlineData("PUTSCRIPT \"Grüße \\\"a\\\\\" {7+}\r\nkeep;\n\n\r\n")]
    [InlineData("putscript {11+}\r\nGrüße \"a\\ {7}\r\nkeep;\n\n\r\n\r\n")]
    public void Names_and_scripts_arrive_unchanged_in_every_form(string command)
    {
        Assert.Equal(Done, _client.Send(command));

        var put = Assert.IsType<ScriptRequest.Put>(Assert.Single(_client.Requests));
        Assert.Equal("Grüße \"a\\", put.Name);
        Assert.Equal("keep;\n\n"u8.ToArray(), put.Content);
    }

    [Fact]
    public void Pipelined_commands_become_requests_in_order()
    {
        _client.Send(
            "HAVESPACE \"a\" 4294967295\r\nSETACTIVE \"\"\r\nSETACTIVE \"a\"\r\nRENAMESCRIPT \"a\" \"{1}\"\r\n"
            + "GETSCRIPT \"b\"\r\nDELETESCRIPT \"b\"\r\n");

        Assert.Equal(
            [
                new ScriptRequest.HaveSpace("a", uint.MaxValue), new ScriptRequest.Activate(null),
                new ScriptRequest.Activate("a"), new ScriptRequest.Rename("a", "{1}"), new ScriptRequest.Get("b"),
                new ScriptRequest.Delete("b"),
            ],
            _client.Requests);
    }

    [Theory]
    [InlineData("PUTSCRIPT \"a\\b\" {18+}\r\nDELETESCRIPT \"a\"\r\n")]
    [InlineData("PUTSCRIPT \"a\" \"b\" {18+}\r\nDELETESCRIPT \"a\"\r\n")]
    [InlineData("STORE {18+}\r\nDELETESCRIPT \"a\"\r\n")]
    [InlineData("GETSCRIPT \"a")]
    [InlineData("GETSCRIPT \"a\\")]
    [InlineData("GETSCRIPT a")]
    [InlineData("HAVESPACE \"a\" -1")]
    [InlineData("HAVESPACE \"a\" 4294967296")]
    [InlineData("LISTSCRIPTS \"a\"")]
    public void An_invalid_command_gets_one_no_and_its_literal_is_not_run(string command)
    {
        Assert.Matches("^NO \"[^\r]+\r\nOK \"Done\"\r\n$", _client.Send($"{command}\r\nNOOP\r\n"));
        Assert.Empty(_client.Requests);
    }

    [Fact]
    public void A_script_that_is_too_large_is_skipped_and_refused()
    {
        var size = SieveLimits.ScriptBytes + 1;

        var output = _client.Send($"PUTSCRIPT \"a\" {{{size}+}}\r\n{new string('\n', size)}\r\nNOOP \"x\"\r\n");

        Assert.Equal(
            "NO (QUOTA/MAXSIZE) \"A script may have at most 1048576 bytes.\"\r\nOK (TAG \"x\") \"Done\"\r\n", output);
    }

    [Fact]
    public void Text_that_cannot_be_quoted_is_sent_as_a_literal()
    {
        _client.Result = new ScriptResult.Listed([("a\"b", false), ("ü", true)]);
        Assert.Equal($"\"a\\\"b\"\r\n\"ü\" ACTIVE\r\n{Done}", _client.Send("LISTSCRIPTS\r\n"));

        _client.Result = new ScriptResult.Refused("QUOTA", "ü\r\nOK");
        Assert.Equal("NO (QUOTA) {6}\r\nü\r\nOK\r\n", _client.Send("CHECKSCRIPT \"x\"\r\n"));
    }

    [Fact]
    public void A_draining_node_accepts_no_login()
    {
        var client = new ManageSieveClient();
        client.Session.Drain();

        Assert.StartsWith("BYE (TRYLATER) ", client.Send(ManageSieveClient.Login), StringComparison.Ordinal);
    }
}
