using Xunit;

namespace MailCluster.Frontend.Tests.Edge;

/// <summary>IMAP commands that take several commits answer like those that take one.</summary>
public sealed class LargeCommandTests(RunningNode node) : IClassFixture<RunningNode>
{
    [Fact]
    [Trait("Tier", "full")]
    public async Task Copy_store_move_expunge_and_delete_of_4096_messages_report_all_of_them()
    {
        var client = await new ImapEdgeTests(node).LogInAsync("large");
        await AskAsync("APPEND INBOX {8+}\r\nA: 1\r\n\r\n");
        await AskAsync("CREATE Old");
        await AskAsync("SELECT INBOX");
        for (var count = 1; count < 2048; count *= 2)
        {
            await AskAsync("COPY 1:* INBOX");
        }

        Assert.Matches(@"\* 4096 EXISTS[\s\S]*OK \[COPYUID \d+ 1:2048 2049:4096\]", await AskAsync("COPY 1:* INBOX"));

        // Its own commits raise MODSEQs above the limit, but only message 3000 was changed by an earlier command.
        var changed = await AskAsync("STORE 3000 (UNCHANGEDSINCE 999999) +FLAGS (\\Flagged)");
        var modSeq = long.Parse(changed.Split("MODSEQ (")[1].Split(')')[0], provider: null);
        Assert.Contains(
            "z OK [MODIFIED 3000]",
            await AskAsync($"STORE 1:* (UNCHANGEDSINCE {modSeq - 1}) +FLAGS.SILENT (\\Seen)"),
            StringComparison.Ordinal);

        var moved = await AskAsync("MOVE 2:* Old");
        Assert.Matches(@"^\* OK \[COPYUID \d+ 2:4096 1:4095\] Moved\r\n", moved);
        Assert.Equal(4095, moved.AsSpan().Count(" EXPUNGE\r\n"));
        Assert.Contains(
            "(MESSAGES 4095 UNSEEN 1)", await AskAsync("STATUS Old (MESSAGES UNSEEN)"), StringComparison.Ordinal);

        await AskAsync("SELECT Old");
        await AskAsync("STORE 1:2500 +FLAGS.SILENT (\\Deleted)");
        Assert.Equal(2500, (await AskAsync("EXPUNGE")).AsSpan().Count(" EXPUNGE\r\n"));
        Assert.Contains("z OK", await AskAsync("DELETE Old"), StringComparison.Ordinal);
        Assert.Contains("z NO [NONEXISTENT]", await AskAsync("STATUS Old (MESSAGES)"), StringComparison.Ordinal);

        // The reply to the second command marks the end of a long answer.
        Task<string> AskAsync(string command) =>
            client.AskAsync($"z {command}\r\ny CAPABILITY", "y OK CAPABILITY completed\r\n");
    }
}
