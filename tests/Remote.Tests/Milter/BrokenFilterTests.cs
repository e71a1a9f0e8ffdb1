using MailCluster.Remote.Milter;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Remote.Tests.Milter;

/// <summary>A milter that is down, silent or sends garbage delays a message by at most its timeout.</summary>
public sealed class BrokenFilterTests
{
    [Theory]
    [InlineData('M', @"hX-Spam\x00no\x00")] // A change before the end of the message.
    [InlineData('H', "s")] // A skip outside the body.
    [InlineData('C', "d")] // A discard before there is a message.
    [InlineData('M', "x")]
    [InlineData('M', "cc")]
    [InlineData('M', "")]
    [InlineData('M', @"y250 2.0.0 fine\x00")]
    [InlineData('M', @"y550\x00 x")]
    [InlineData('E', @"l\x00\x00\x00\x00i\x00")] // Not negotiated.
    [InlineData('E', "+<eve@example.test>")]
    [InlineData('E', @"+<eve@example.test>\x00NOTIFY=NEVER\x00")]
    [InlineData('N', "bnew body")]
    [InlineData('E', @"hX-Spam\x00no")]
    [InlineData('E', @"h\x00no\x00")]
    [InlineData('E', @"hX Spam\x00no\x00")]
    [InlineData('E', @"i\x00\x00")]
    [InlineData('E', @"hX-Spam\x00no\x00more")]
    public async Task An_invalid_response_is_a_failure(char command, string answer)
    {
        await using var filter = new ScriptedFilter(ScriptedFilter.Answering(new Dictionary<char, string[]>
        {
            [command] = [answer],
        }));

        await FailsAsync(MilterFault.Protocol, filter);
    }

    /// <summary>Otherwise the "continue" for one step would be mistaken for the final verdict.</summary>
    [Fact]
    public async Task An_unsolicited_response_is_a_failure()
    {
        await using var filter = new ScriptedFilter(ScriptedFilter.Answering(new Dictionary<char, string[]>
        {
            ['N'] = ["c", "c"],
        }));

        await FailsAsync(MilterFault.Protocol, filter);
    }

    [Theory]
    [InlineData(0xFF, 0xFF, 0xFF, 0xFF)]
    [InlineData(0x00, 0x01, 0x00, 0x01)]
    [InlineData(0x00, 0x00, 0x00, 0x00)]
    public async Task A_packet_of_an_impossible_length_is_a_failure(byte first, byte second, byte third, byte fourth)
    {
        await using var filter = new ScriptedFilter(async side =>
        {
            await side.ReadAsync();
            await side.WriteAsync([first, second, third, fourth, (byte)'O']);
            await side.ListenAsync();
        });

        await FailsAsync(MilterFault.Protocol, filter);
    }

    [Theory]
    [InlineData("c")]
    [InlineData(@"O\x00\x00\x00\x06")]
    [InlineData(@"O\x00\x00\x00\x07\x00\x00\x00\x00\x00\x00\x00\x00")]
    public async Task Invalid_negotiation_options_are_a_failure(string answer)
    {
        await using var filter = new ScriptedFilter(async side =>
        {
            await side.ReadAsync();
            await side.SayAsync(answer);
            await side.ListenAsync();
        });

        await FailsAsync(MilterFault.Protocol, filter);
    }

    [Fact]
    public async Task A_truncated_packet_means_the_milter_is_unavailable()
    {
        await using var filter = new ScriptedFilter(async side =>
        {
            await side.ReadAsync();
            await side.WriteAsync([0, 0, 0, 13, (byte)'O', 0, 0]);
        });

        await FailsAsync(MilterFault.Away, filter);
    }

    [Fact]
    public async Task A_refused_connection_means_the_milter_is_unavailable()
    {
        var filter = new ScriptedFilter(ScriptedFilter.Answering());
        var address = filter.Address;
        await filter.DisposeAsync();
        using var client = Letters.Client(address);

        var failed = Assert.IsType<MilterVerdict.Failed>(
            await client.AskAsync(Letters.Of(Letters.Plain), TestContext.Current.CancellationToken));

        Assert.Equal(MilterFault.Away, failed.Fault);
    }

    /// <summary>Each step may take 30 seconds, except the last, which gets the whole timeout.</summary>
    [Theory]
    [InlineData('O', 30)]
    [InlineData('M', 30)]
    [InlineData('E', 120)]
    public async Task An_unresponsive_milter_times_out(char silentAt, int seconds)
    {
        var time = new ManualTime();
        var isSilent = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var filter = new ScriptedFilter(async side =>
        {
            while (await side.ReadAsync() is { } packet)
            {
                if (packet[0] == silentAt)
                {
                    isSilent.SetResult();
                }
                else if (packet[0] == 'O')
                {
                    await side.SayAsync(ScriptedFilter.Options(6, 0));
                }
                else if (packet[0] != 'D')
                {
                    await side.SayAsync("c");
                }
            }
        });
        using var client = Letters.Client(filter.Address, TimeSpan.FromMinutes(2), time);

        var asked = client.AskAsync(Letters.Of(Letters.Plain), TestContext.Current.CancellationToken).AsTask();
        await isSilent.Task;
        time.Advance(TimeSpan.FromSeconds(seconds - 1));
        Assert.False(asked.IsCompleted);
        time.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal(MilterFault.Slow, Assert.IsType<MilterVerdict.Failed>(await asked).Fault);
    }

    [Fact]
    public async Task Cancellation_is_not_a_milter_failure()
    {
        using var given = new CancellationTokenSource();
        await using var filter = new ScriptedFilter(async side =>
        {
            await side.ReadAsync();
            await given.CancelAsync();
            await side.ListenAsync();
        });
        using var client = Letters.Client(filter.Address);

        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            async () => await client.AskAsync(Letters.Of(Letters.Plain), given.Token));
    }

    private static async Task FailsAsync(MilterFault fault, ScriptedFilter filter)
    {
        using var client = Letters.Client(filter.Address);

        var failed = Assert.IsType<MilterVerdict.Failed>(
            await client.AskAsync(Letters.Of(Letters.Plain), TestContext.Current.CancellationToken));

        Assert.True(fault == failed.Fault, failed.Problem);
    }
}
