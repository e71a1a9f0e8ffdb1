using System.Globalization;
using MailCluster.Actors.Cluster;
using MailCluster.Admin.Migration.OldMail;
using MailCluster.Admin.Operations;
using MailCluster.Testing;
using Microsoft.Extensions.DependencyInjection;
using Xunit;
using static MailCluster.Frontend.Tests.Migration.OldMail.OldMailNode;

namespace MailCluster.Frontend.Tests.Migration.OldMail;

/// <summary>An old server is bad input. All servers here are the tests' own, on loopback.</summary>
[Trait("Tier", "full")]
public sealed class BadOldServerTests(SqliteOldMailNode node) : IClassFixture<SqliteOldMailNode>
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_private_address_is_not_contacted_and_looks_like_an_unknown_name()
    {
        var user = await node.AddUserAsync();
        using var hidden = new OldImapServer(node.Certificate, "127.0.0.2");
        node.Dns.Add("inside.old.test", "127.0.0.2");
        var port = hidden.Endpoint.Port;
        foreach (var host in (string[])["127.0.0.2", "[::ffff:127.0.0.2]", "inside.old.test", "unknown.old.test"])
        {
            var preview = await node.TestAsync(user, LoginAt(hidden) with { Server = $"{host}:{port}" });
            Assert.Equal(OldMailProblem.Unreachable, preview.Problem);
        }

        await node.BeginAsync(user, LoginAt(hidden));

        Assert.Equal(OldMailProblem.Unreachable, (await node.WaitAsync(user, OldMailState.Failed)).Problem);
        Assert.Equal(0, hidden.Connections);
    }

    [Theory]
    [InlineData("")]
    [InlineData("imap.old.test:25")]
    [InlineData("imaps://imap.old.test")]
    public async Task A_text_that_names_no_IMAP_server_is_refused(string server)
    {
        var outcome = await node.Imports.StartAsync(
            Caller.Host, await node.AddUserAsync(), new(server, "ann", "secret"), Cancel);

        Assert.Equal(RefusalKind.Invalid, outcome.Refusal?.Kind);
    }

    [Fact]
    public async Task A_server_with_a_wrong_certificate_gets_no_password()
    {
        var user = await node.AddUserAsync();
        using var unknown = OldImapServer.NewCertificate("127.0.0.1");
        using var untrusted = new OldImapServer(unknown);
        using var misnamed = new OldImapServer(node.Certificate, "127.0.0.3");
        foreach (var server in (OldImapServer[])[untrusted, misnamed])
        {
            Assert.Equal(OldMailProblem.Certificate, (await node.TestAsync(user, LoginAt(server))).Problem);
            Assert.Empty(server.Commands);
        }
    }

    [Theory]
    [InlineData("BODY.PEEK", "* 1 FETCH (UID 1 BODY[] {2000000000}\r\n", "x")]
    [InlineData("BODY.PEEK", "", "* 1 FETCH (UID 1 BODY[] {10}\r\n0123456789)\r\n")]
    [InlineData("BODY.PEEK", "* 1 FETCH (UID 1 BODYSTRUCTURE ", "(")]
    [InlineData("BODY.PEEK", "* OK {900000}\r\n* 1 FETCH (UID 1 BODYSTRUCTURE ", "(")]
    [InlineData("BODY.PEEK", "* 1 FETCH (X-GM-LABELS (\"{900000}\r\n\") BODYSTRUCTURE ", "(")]
    [InlineData("EXAMINE", "* OK ", "x")]
    [InlineData("LSUB", "* LSUB () \"/\" {2000000000}\r\n", "x")]
    [InlineData("LSUB", "", "* LSUB () \"/\" folder\r\n")]
    public async Task An_endless_answer_ends_only_that_import(string command, string start, string repeated)
    {
        var tenant = await node.AddTenantAsync();
        using var good = new OldImapServer(node.Certificate);
        using var bad = new OldImapServer(node.Certificate);
        good.Folders["INBOX"] = new("", new OldMessage(1, 1));
        bad.Folders["INBOX"] = good.Folders["INBOX"];
        bad.Intercept = (line, output) =>
        {
            if (!line.Contains(command, StringComparison.Ordinal))
            {
                return false;
            }

            output.Write(start);
            while (true)
            {
                output.Write(repeated);
            }
        };

        await node.BeginAsync($"ann@{tenant}", LoginAt(bad));
        await node.BeginAsync($"bob@{tenant}", LoginAt(good));

        Assert.Equal(OldMailProblem.BadAnswer, (await node.WaitAsync($"ann@{tenant}", OldMailState.Failed)).Problem);
        Assert.Equal(1, (await node.WaitAsync($"bob@{tenant}", OldMailState.Following)).Copied);
        Assert.DoesNotContain("because of a bug", await node.Running.LogUpToNowAsync(), StringComparison.Ordinal);
        await node.StopAsync($"bob@{tenant}");
    }

    /// <summary>MailKit keeps every folder that the server mentions, until the connection ends.</summary>
    [Theory]
    [InlineData("* LIST () \"/\" extra{0}")]
    [InlineData("*  list () \"/\" extra{0}")]
    [InlineData("* NAMESPACE ((\"extra{0}/\" \"/\")) NIL NIL")]
    public async Task Folders_that_are_announced_with_every_answer_end_the_connection(string response)
    {
        using var old = new OldImapServer(node.Certificate);
        old.Folders["INBOX"] = new("", Numbered(1));
        old.Folders["Sent"] = old.Folders["INBOX"];
        old.Folders["Work"] = old.Folders["INBOX"];
        var padding = new string('x', 2000);
        old.Intercept = (line, output) =>
        {
            for (var count = 0; count < 300 && line.Contains("FETCH", StringComparison.Ordinal); count++)
            {
                output.WriteLine(response.Replace("{0}", $"{Guid.NewGuid()}{padding}", StringComparison.Ordinal));
            }

            return false;
        };

        Assert.Equal(OldMailProblem.BadAnswer, (await node.TestAsync(await node.AddUserAsync(), LoginAt(old))).Problem);
    }

    [Fact]
    public async Task An_import_ends_after_MessagesMax()
    {
        await using var own = await StartNodeAsync("Import:MessagesMax", "64");
        var user = await own.AddUserAsync();
        using var old = new OldImapServer(own.Certificate);
        old.Folders["INBOX"] = new("", Numbered(65));

        await own.BeginAsync(user, LoginAt(old));

        var view = await own.WaitAsync(user, OldMailState.Failed);
        Assert.Equal((OldMailProblem.TooLarge, 64), (view.Problem, view.Copied));
    }

    [Fact]
    public async Task An_import_that_stays_throttled_ends_after_CopyTimeMax()
    {
        await using var own = await StartNodeAsync("Import:CopyTimeMax", "00:00:01");
        var user = await own.AddUserAsync();
        using var old = new OldImapServer(own.Certificate);
        old.Intercept = static (line, output) => Refuse(line, output, "[ALERT] Account exceeded bandwidth limits.");

        await own.BeginAsync(user, LoginAt(old));

        Assert.Equal(OldMailProblem.Expired, (await own.WaitAsync(user, OldMailState.Failed)).Problem);
        Assert.False(await own.HasPasswordAsync(old));
    }

    [Fact]
    public async Task A_tenant_does_not_wait_for_the_whole_list_of_another()
    {
        await using var own = await StartNodeAsync("Import:RunningMax", "1");
        var busy = await own.AddTenantAsync();
        var user = await own.AddUserAsync();
        using var good = new OldImapServer(own.Certificate);
        using var stalling = new OldImapServer(own.Certificate) { Intercept = static (_, _) => true };
        await own.BeginAsync($"ann@{busy}", LoginAt(stalling));
        await own.BeginAsync($"bob@{busy}", LoginAt(stalling));
        await Until.TrueAsync(() => stalling.Connections == 1);
        await own.BeginAsync(user, LoginAt(good));

        await own.StopAsync($"ann@{busy}");

        await Until.TrueAsync(() => stalling.Connections == 2);
        Assert.NotEqual(0, good.Connections);
    }

    [Fact]
    public async Task Nothing_is_tested_or_started_before_an_upgrade_is_finished()
    {
        var user = await node.AddUserAsync();
        using var old = new OldImapServer(node.Certificate);
        var imports = ActivatorUtilities.CreateInstance<OldMailOperations>(
            node.Running.Node.Services, new UpgradeGate(static _ => ValueTask.FromResult(false)));

        var tested = await imports.TestAsync(Caller.Host, user, LoginAt(old), Cancel);
        var started = await imports.StartAsync(Caller.Host, user, LoginAt(old), Cancel);

        Assert.Contains("upgrade finish", tested.Refusal?.Detail, StringComparison.Ordinal);
        Assert.Contains("upgrade finish", started.Refusal?.Detail, StringComparison.Ordinal);
        Assert.False(await node.HasPasswordAsync(old));
    }

    [Fact]
    public async Task Too_many_folders_are_refused()
    {
        using var old = new OldImapServer(node.Certificate);
        foreach (var number in Enumerable.Range(1, 20))
        {
            old.Folders[string.Create(CultureInfo.InvariantCulture, $"folder{number}")] = new("");
        }

        Assert.Equal(OldMailProblem.TooLarge, (await node.TestAsync(await node.AddUserAsync(), LoginAt(old))).Problem);
    }

    [Fact]
    public async Task A_server_that_shows_the_mailbox_itself_is_refused()
    {
        var user = await node.AddUserAsync();
        using var client = await node.LogInAsync(user);
        await client.Inbox!.OpenAsync(MailKit.FolderAccess.ReadOnly, Cancel);
        using var old = new OldImapServer(node.Certificate);
        old.Folders["INBOX"] = new("") { UidValidity = (int)client.Inbox.UidValidity };

        Assert.Equal(OldMailProblem.SameMailbox, (await node.TestAsync(user, LoginAt(old))).Problem);
    }

    [Fact]
    public async Task A_stalling_answer_ends_the_import_after_the_timeout()
    {
        await using var own = await StartNodeAsync("Import:Timeout", "00:00:01");
        var user = await own.AddUserAsync();
        using var old = new OldImapServer(own.Certificate);
        old.Intercept = static (_, output) =>
        {
            output.Write("* OK the rest never comes");
            return true;
        };

        await own.BeginAsync(user, LoginAt(old));

        Assert.Equal(OldMailProblem.Timeout, (await own.WaitAsync(user, OldMailState.Failed)).Problem);
    }

    [Fact]
    public async Task Failed_logins_of_all_tenants_are_limited_for_each_server()
    {
        await using var own = await StartNodeAsync("Import:FailedLoginsPerServer", "1");
        using var old = new OldImapServer(own.Certificate);

        var first = await own.TestAsync(await own.AddUserAsync(), LoginAt(old, "wrong"));
        var second = await own.TestAsync(await own.AddUserAsync(), LoginAt(old, "wrong"));

        Assert.Equal((OldMailProblem.LoginRefused, OldMailProblem.TooManyFailures), (first.Problem, second.Problem));
        Assert.DoesNotContain("10.1.2.3", first.Advice, StringComparison.Ordinal);
        Assert.Single(old.Commands);
    }

    [Theory]
    [InlineData("Import:Enabled", "false")]
    [InlineData("Restore:Trial", "true")]
    public async Task Nothing_connects_while_imports_are_off_or_in_a_trial_restore(string key, string value)
    {
        await using var own = await StartNodeAsync(key, value);
        var user = await own.AddUserAsync();
        using var old = new OldImapServer(own.Certificate);

        Assert.True((await own.Imports.TestAsync(Caller.Host, user, LoginAt(old), Cancel)).IsRefused);
        Assert.True((await own.Imports.StartAsync(Caller.Host, user, LoginAt(old), Cancel)).IsRefused);
        Assert.Equal(0, old.Connections);
    }

    private static async Task<SqliteOldMailNode> StartNodeAsync(string key, string value)
    {
        var own = new SqliteOldMailNode { Changes = { [key] = value } };
        await own.InitializeAsync();
        return own;
    }
}
