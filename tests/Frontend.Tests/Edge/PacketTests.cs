using System.Collections.Immutable;
using System.Text;
using System.Text.RegularExpressions;
using MailCluster.Shared.Accounts;
using Xunit;

namespace MailCluster.Frontend.Tests.Edge;

/// <summary>
/// A session's replies must depend only on the bytes received, not on packet boundaries. The tests run seeded random
/// sessions through the whole network layer over an in-memory transport.
/// </summary>
public sealed partial class PacketTests(RunningNode node, ITestOutputHelper output)
    : IClassFixture<RunningNode>, IAsyncLifetime
{
    private const int Sessions = 200;

    public async ValueTask InitializeAsync()
    {
        await node.Node.Store.Directory.AddDomainAsync("random", "random.test", CancellationToken.None);
        ImmutableArray<(string, ScramKeys?)> users = [("user", null)];
        await node.Node.Store.Directory.AddAccountsAsync("random.test", users, CancellationToken.None);
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    [Fact]
    [Trait("Tier", "full")]
    public async Task Any_split_of_the_input_into_packets_gives_the_same_replies()
    {
        var random = Seeded();
        var accepted = 0;
        for (var i = 0; i < Sessions; i++)
        {
            var octets = RandomSession.Octets(RandomSession.Make(random));
            var errorsMax = random.Next(3) == 0 ? 5 : 1000;
            var whole = await PlayAsync(octets, errorsMax, octets.Length);

            Assert.Equal(whole, await PlayAsync(octets, errorsMax, largest: 1));
            Assert.Equal(whole, await PlayAsync(octets, errorsMax, largest: 7, random));
            Assert.Equal(whole, await PlayAsync(octets, errorsMax, largest: 4000, random));
            accepted += whole.Contains("OK queued", StringComparison.Ordinal) ? 1 : 0;
        }

        // Make sure that the sessions do not consist only of rejections.
        Assert.InRange(accepted, Sessions / 20, Sessions);
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task Any_grouping_of_pipelined_commands_gives_the_same_replies_as_one_by_one()
    {
        var random = Seeded();
        for (var i = 0; i < Sessions; i++)
        {
            var steps = RandomSession.Make(random);
            var oneByOne = await ConverseAsync(steps, () => 1);

            Assert.Equal(oneByOne, await ConverseAsync(steps, () => steps.Count));
            Assert.Equal(oneByOne, await ConverseAsync(steps, () => random.Next(1, 6)));
        }
    }

    /// <summary>Sends the bytes in packets of up to the given size and returns all replies.</summary>
    private async Task<string> PlayAsync(byte[] octets, int errorsMax, int largest, Random? random = null)
    {
        var client = PipeClient.Smtp(node, errorsMax);
        for (var at = 0; at < octets.Length && !client.Ended.IsCompleted;)
        {
            var size = Math.Min(random?.Next(1, largest + 1) ?? largest, octets.Length - at);
            await client.SendAsync(octets.AsMemory(at, size));
            at += size;
        }

        return Nameless(await client.FinishAsync());
    }

    /// <summary>
    /// Sends the commands in groups. A command that needs an intermediate reply ends its group (RFC 2920 §3.1).
    /// </summary>
    private async Task<string> ConverseAsync(List<SessionStep> steps, Func<int> groupSize)
    {
        var client = PipeClient.Smtp(node, 1000);
        var said = new StringBuilder(await client.ReadRepliesAsync(1));
        for (var at = 0; at < steps.Count;)
        {
            var group = new StringBuilder();
            var count = 0;
            for (var size = groupSize(); count < size && at < steps.Count; at++)
            {
                group.Append(steps[at].Octets);
                count++;
                if (steps[at].OnGo is not null)
                {
                    at++;
                    break;
                }
            }

            await client.SendAsync(Encoding.Latin1.GetBytes(group.ToString()));
            var replies = await client.ReadRepliesAsync(count);
            said.Append(replies);
            if (steps[at - 1].OnGo is { } more && LastLine(replies) is ['3', ..])
            {
                await client.SendAsync(Encoding.Latin1.GetBytes(more));
                said.Append(await client.ReadRepliesAsync(1));
            }
        }

        return Nameless(said.ToString());
    }

    private static string LastLine(string replies) => replies.TrimEnd().Split("\r\n")[^1];

    /// <summary>Removes queue ids, which differ for each message.</summary>
    private static string Nameless(string replies) => QueueId().Replace(replies, "queued");

    private Random Seeded()
    {
        var seed = TestSeed.Get();
        output.WriteLine($"MAILCLUSTER_SEED={seed}");
        return new Random(seed);
    }

    [GeneratedRegex("queued as [0-9A-F]+")]
    private static partial Regex QueueId();
}
