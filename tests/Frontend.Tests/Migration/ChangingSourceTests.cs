using System.Text.Json;
using MailCluster.Frontend.Tests.Cli;
using Xunit;

namespace MailCluster.Frontend.Tests.Migration;

/// <summary>
/// Messages that a live IMAP server refuses or loses during an import are reported, and the rest are imported.
/// </summary>
public sealed class ChangingSourceTests(RunningNode node) : IClassFixture<RunningNode>
{
    private static int _domains;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("INBOX", "UID FETCH 1 ", "OK Nothing is there", 5, "INBOX, UID 1")]
    [InlineData("INBOX", "UID FETCH 1 ", "NO It cannot be read", 5, "INBOX, UID 1")]
    [InlineData("INBOX", "EXAMINE Middle", "NO [NONEXISTENT] It is gone", 4, "the folder Middle")]
    [InlineData("INBOX", "EXAMINE Middle", "NO Not for you", 4, "the folder Middle")]
    [InlineData("Middle", "FETCH", "NO It is damaged", 4, "the folder Middle")]
    [InlineData("", "STATUS Middle", "NO Not now", 6, null)]
    [InlineData("", "STATUS Middle", "NO [NONEXISTENT] Not now", 6, null)]
    [Trait("Tier", "full")]
    public async Task A_failed_command_does_not_stop_the_import_of_other_messages(
        string selected, string command, string response, int imported, string? skipped)
    {
        using var server = new ChangingImapServer((folder, line) =>
            folder == selected && line.StartsWith(command, StringComparison.Ordinal) ? response : null);
        await AssertImportAsync(server, imported, skipped);
    }

    [Fact]
    public async Task A_large_message_that_is_removed_between_two_pieces_does_not_come_cut_short()
    {
        using var server = new ChangingImapServer(static (_, _) => null) { LosesOctets = true };
        await AssertImportAsync(server, 5, "INBOX, UID 1");
    }

    private async Task AssertImportAsync(ChangingImapServer server, int imported, string? skipped)
    {
        var domain = $"import{Interlocked.Increment(ref _domains)}.test";
        await node.Node.Store.Directory.AddDomainAsync("import", domain, Token);
        await node.Node.Store.Directory.AddAccountsAsync(domain, [("ann", null)], Token);
        var password = Path.Combine(node.DataDirectory, "old-password");
        await File.WriteAllTextAsync(password, "secret\n", Token);
        var serving = server.ServeAsync(Token);

        var run = await CommandRun.ToAsync(
            node, "import", "imap", "--from", server.Endpoint, "--insecure", "--mailbox", $"ann@{domain}",
            "--password-file", password, "--json");

        Assert.True(run.Code == (skipped is null ? 0 : 1), run.Output + run.Error);
        using var report = JsonDocument.Parse(run.Output);
        Assert.Equal(imported, report.RootElement.GetProperty("imported").GetInt32());
        Assert.Equal(
            skipped,
            report.RootElement.GetProperty("skipped").EnumerateArray()
                .Select(static each => each.GetProperty("name").GetString()).SingleOrDefault());
        await serving;
    }
}
