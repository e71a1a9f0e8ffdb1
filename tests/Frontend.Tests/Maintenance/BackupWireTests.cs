using System.Text.Json.Nodes;
using MailCluster.Admin.Maintenance.Restores;
using MailCluster.Storage.Backups;
using Xunit;

namespace MailCluster.Frontend.Tests.Maintenance;

/// <summary>Release 0.9.0 ignores unknown members, and refuses an item that has no known one.</summary>
public sealed class BackupWireTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(null)]
    [InlineData("The backup lacks a part of its body.")]
    public async Task Only_a_message_without_content_is_hidden_from_the_previous_release(string? problem)
    {
        var message = new SavedMessage(1, 0, 0, default, default, [], []) { Problem = problem };

        var (json, read) = await SendAsync(new(Message: message), hasNewOption: false);

        Assert.Equal(problem is not null, json["message"] is null);
        Assert.Equal(problem, read.Message!.Problem);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Only_a_start_with_a_new_option_is_hidden_from_the_previous_release(bool hasNewOption)
    {
        var start = new BackupStart("history", 1, new(1, "tenant", new(), []), null, 0);

        var (json, read) = await SendAsync(new(Start: start), hasNewOption);

        Assert.Equal(hasNewOption, json["start"] is null);
        Assert.Equal(start.History, read.Start!.History);
    }

    private static async Task<(JsonNode Json, BackupItem Read)> SendAsync(BackupItem item, bool hasNewOption)
    {
        BackupEntry[] entries = [new(item)];
        using var wire = new BackupWire(entries.ToAsyncEnumerable(), static _ => { }) { HasNewOption = hasNewOption };
        var octets = await wire.ReadAsByteArrayAsync(Token);
        using var input = new MemoryStream(octets);
        var read = await BackupWire.ReadAsync(input, Token).SingleAsync(Token);
        return (JsonNode.Parse(octets.AsSpan()[sizeof(int)..^sizeof(int)])!, read.Item);
    }
}
