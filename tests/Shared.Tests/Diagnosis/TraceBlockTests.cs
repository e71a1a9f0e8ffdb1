using MailCluster.Shared.Tracing;
using Xunit;

namespace MailCluster.Shared.Tests.Diagnosis;

public sealed class TraceBlockTests
{
    private static readonly DateTimeOffset Start = new(2026, 12, 18, 9, 30, 0, TimeSpan.Zero);

    private static readonly TraceEvent Delivered = new(
        Start.AddMilliseconds(5), TraceKind.Delivered, new BodyId(0x1A2B), new MailboxId(7), 1234, "192.0.2.1",
        "Sender@elsewhere.test", "Alice@Example.test");

    private static readonly TraceEvent Refused = new(
        Start.AddSeconds(-3), TraceKind.Refused, Source: "2001:db8::1", Sender: "a@b.test",
        Recipient: "bob@bücher.example", Reason: "550 5.1.1 User unknown");

    [Fact]
    public void Events_round_trip()
    {
        var most = new TraceEvent(
            DateTimeOffset.UnixEpoch.AddYears(200), TraceKind.Removed, new BodyId(long.MaxValue),
            new MailboxId(long.MaxValue), long.MaxValue, "", "", "", "ÄÖ\u0001=1+1", "<b>&\"'");
        Assert.Equal([Delivered, Refused, most], Read(Block(Delivered, Refused, most), TraceFilter.All));
    }

    [Fact]
    public void A_long_text_is_cut()
    {
        var octets = Block(Delivered with { User = new string('ü', 5000) });
        Assert.Equal(new string('ü', TraceEvent.TextLengthMax), Assert.Single(Read(octets, TraceFilter.All)).User);
    }

    [Fact]
    public void A_truncated_block_yields_its_complete_events()
    {
        var whole = Block(Delivered, Refused);
        for (var length = 1; length < whole.Length; length++)
        {
            var read = Read(whole.AsSpan(0, length), TraceFilter.All);
            Assert.True(read.Count < 2);
            Assert.All(read, one => Assert.Equal(Delivered, one));
        }
    }

    [Fact]
    public void Invalid_bytes_end_the_reading()
    {
        var seed = TestSeed.Get();
        var random = new Random(seed);
        for (var round = 0; round < 2000; round++)
        {
            var octets = new byte[random.Next(1, 200)];
            random.NextBytes(octets);
            octets[0] = TraceBlockWriter.Version;
            Assert.True(Read(octets, TraceFilter.All).Count < octets.Length, $"seed {seed}, round {round}");
        }
    }

    public static TheoryData<TraceFilter, int> Filters => new()
    {
        { TraceFilter.All, 2 },
        { new TraceFilter { Message = new BodyId(0x1A2B) }, 1 },
        { new TraceFilter { Message = new BodyId(0x1A2C) }, 0 },
        { new TraceFilter { Kind = TraceKind.Refused }, 1 },
        { new TraceFilter { Since = Start }, 1 },
        { new TraceFilter { Until = Start }, 1 },
        { new TraceFilter { Address = "ALICE@example.TEST" }, 1 },
        { new TraceFilter { Address = "sender@elsewhere.test" }, 1 },
        { new TraceFilter { Address = "example.test" }, 1 },
        { new TraceFilter { Address = "ample.test" }, 0 },
        { new TraceFilter { Address = "bob@xn--bcher-kva.example" }, 1 },
        { new TraceFilter { Address = "nobody@example.test", Mailbox = new MailboxId(7) }, 1 },
        { new TraceFilter { Domains = ["other.test", "BÜCHER.example"] }, 1 },
        { new TraceFilter { Domains = [] }, 0 },
        { new TraceFilter { Reason = "USER unknown" }, 1 },
        { new TraceFilter { Reason = "5.1.2" }, 0 },
    };

    [Theory]
    [MemberData(nameof(Filters), DisableDiscoveryEnumeration = true)]
    public void A_filter_and_its_block_keys_match_the_same_events(TraceFilter filter, int count)
    {
        var block = new TraceBlockWriter(Start);
        block.Add(Delivered);
        block.Add(Refused);
        Assert.Equal(count, Read(block.Octets.ToArray(), filter).Count);
        Assert.True(count == 0 || filter.MayTakeOf(new TraceKeys(block.Keys.ToArray())));
    }

    [Theory]
    [InlineData(1, TraceKeys.OctetsMin)]
    [InlineData(100, 256)]
    [InlineData(3000, TraceKeys.OctetsMax)]
    public void Block_keys_are_compact_and_find_every_added_value(int count, int octetsMax)
    {
        var keys = new TraceKeys();
        for (var i = 0; i < count; i++)
        {
            keys.AddAddress($"user{i}@example.test");
        }

        var stored = keys.ToArray();
        Assert.InRange(stored.Length, TraceKeys.OctetsMin, octetsMax);
        var read = new TraceKeys(stored);
        Assert.All(Enumerable.Range(0, count), i => Assert.True(read.MayHave(TraceKeys.Of($"USER{i}@Example.test"))));
        var wrong = Enumerable.Range(0, 10_000).Count(i => read.MayHave(TraceKeys.Of($"other{i}@example.test")));
        Assert.InRange(wrong, 0, 500);
    }

    [Fact]
    public void A_summary_counts_what_names_have_in_common()
    {
        var summary = new TraceSummary();
        foreach (var what in (TraceEvent[])[
            Delivered, Delivered, Delivered with { Sender = "" }, Refused,
            new(Start, TraceKind.LoginFailed, Reason: "pop3: wrong"), Refused])
        {
            summary.Add(what);
        }

        Assert.Equal((3, 2, 1), (
            summary.Count(TraceKind.Delivered), summary.Count(TraceKind.Refused),
            summary.Count(TraceKind.LoginFailed)));
        Assert.Equal<TraceTotal[]>(
            [new("550 5.1.1 User unknown", 2, 0), new("pop3: wrong", 1, 0)], summary.TopRefusals(10).ToArray());
        Assert.Equal<TraceTotal[]>(
            [new("Sender@elsewhere.test", 2, 2468), new("<>", 1, 1234)], summary.TopSenders(10).ToArray());
        Assert.Equal<TraceTotal[]>([new("Alice@Example.test", 3, 3702)], summary.TopUsers(1).ToArray());
    }

    [Fact]
    public void Names_beyond_the_bound_are_counted_together()
    {
        var summary = new TraceSummary();
        for (var i = 0; i < TraceSummary.NamesMax + 10; i++)
        {
            summary.Add(Delivered with { Sender = $"{i}@spam.test" });
        }

        Assert.Equal(new TraceTotal(TraceSummary.Others, 10, 12_340), summary.TopSenders(1)[0]);
    }

    private static byte[] Block(params ReadOnlySpan<TraceEvent> events)
    {
        var block = new TraceBlockWriter(Start);
        foreach (var what in events)
        {
            block.Add(what);
        }

        Assert.Equal(events.Length, block.Count);
        return block.Octets.ToArray();
    }

    private static List<TraceEvent> Read(ReadOnlySpan<byte> octets, TraceFilter filter)
    {
        var reader = new TraceBlockReader(Start, octets);
        var all = new List<TraceEvent>();
        while (reader.TryRead(filter, out var what))
        {
            all.Add(what);
        }

        return all;
    }
}
