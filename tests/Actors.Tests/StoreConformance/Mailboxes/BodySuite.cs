using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Storage.Postgres;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance.Mailboxes;

/// <summary>
/// Tests how every store handles message bodies: staged in chunks, read in chunks, and deleted when unreferenced.
/// </summary>
public abstract class BodySuite(IStoreEngine engine) : StoreSuite(engine)
{
    public static TheoryData<int, int> Sizes => new()
    {
        { 0, 0 },
        { 1, 0 },
        { BodyLayout.HeadOctetsMax, 0 },
        { BodyLayout.HeadOctetsMax, 1 },
        { 700, BodyLayout.ChunkOctets },
        { BodyLayout.HeadOctetsMax, BodyLayout.ChunkOctets + 1 },
        { 3, (5 * BodyLayout.ChunkOctets) - 1 },
    };

    [Theory]
    [MemberData(nameof(Sizes))]
    public async Task A_body_reads_back_at_every_offset_and_piece_size(int head, int staged)
    {
        var octets = new byte[head + staged];
        new Random(head ^ staged).NextBytes(octets);
        var alice = await Store.AddUserAsync();
        var body = await StageAsync(octets, head);
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(body, StoreSteps.Message(alice, 1, body)));

        foreach (var piece in (int[])[1_000_000, 65_536, 16_384, 7_777])
        {
            var buffer = new byte[piece];
            for (var offset = 0L; offset <= octets.Length; offset += piece)
            {
                var read = await Store.Bodies.ReadAsync(body.Body, offset, buffer, CancellationToken.None);
                Assert.True(
                    octets.AsSpan((int)offset, Math.Min(piece, octets.Length - (int)offset)).SequenceEqual(
                        buffer.AsSpan(0, read)));
            }
        }

        Assert.Equal(0,
            await Store.Bodies.ReadAsync(body.Body, octets.Length + 1, new byte[8], CancellationToken.None));
    }

    [Theory]
    [InlineData(700, 0)]
    [InlineData(BodyLayout.HeadOctetsMax, BodyLayout.ChunkOctets + 1)]
    public async Task A_copy_reads_as_its_own_head_and_the_shared_rest_and_keeps_that_alive(int head, int staged)
    {
        var octets = new byte[head + staged];
        new Random(head).NextBytes(octets);
        var (alice, shared) = (await Store.AddUserAsync(), await StageAsync(octets, head));
        byte[] expected = [.. octets[..20], .. "fields"u8, .. octets[20..]];
        var copy = new StoreOperation.InsertCopyBody(
            Store.Bodies.NextId(), shared.Body, expected[..26], 6, expected.Length);
        await Store.CommitAsync(shared);
        Assert.Equal(CommitOutcome.Refused, await Store.CommitAsync(copy with { Source = Store.Bodies.NextId() }));
        var message = StoreSteps.Message(alice, 1, shared) with { Body = copy.Body, Octets = (uint)expected.Length };
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(copy, message));
        Time.Move(TimeSpan.FromHours(25));
        await Engine.SweepAsync(Store);

        foreach (var offset in (int[])[0, 19, 25, 26, 27, head - 1, head + 5, expected.Length - 1, expected.Length])
        {
            var buffer = new byte[100_000];
            var count = await Store.Bodies.ReadAsync(copy.Body, offset, buffer, Token);
            Assert.Equal(expected.Skip(offset).Take(buffer.Length).ToArray(), buffer[..count]);
        }

        var all = new byte[expected.Length + 40];
        Assert.Equal(expected.Length, await ReadMessageAsync(alice, 1, copy.Body, all));
        BodyBeginning[] wanted = [new(copy.Body, 10), new(copy.Body, expected.Length), new(copy.Body, 30)];
        Assert.Equal(3, await Store.Bodies.ReadBeginningsAsync(wanted, all, Token));
        Assert.Equal((byte[])[.. expected[..10], .. expected, .. expected[..30]], all);

        await Store.CommitAsync(StoreSteps.Removal(alice, 9, 1));
        Time.Move(TimeSpan.FromHours(25));
        await Engine.SweepAsync(Store);
        Assert.Equal(
            ["0"], await Engine.QueryAsync("SELECT (SELECT count(*) FROM body) + (SELECT count(*) FROM body_tail)"));
    }

    /// <summary>Filters inspect a message before it is accepted.</summary>
    [Fact]
    public async Task Staged_chunks_are_readable_before_the_body_is_live()
    {
        var octets = new byte[(2 * BodyLayout.ChunkOctets) + 77];
        new Random(octets.Length).NextBytes(octets);
        var body = await StageAsync(octets, head: 0);

        foreach (var (offset, length) in ((int, int)[])
            [(0, octets.Length), (5, 10), (BodyLayout.ChunkOctets - 1, 2), (2 * BodyLayout.ChunkOctets, 77), (9, 0)])
        {
            var read = new byte[length];
            await Store.Bodies.ReadStagedAsync(body.Body, offset, read, CancellationToken.None);
            Assert.Equal(octets[offset..(offset + length)], read);
        }

        await Assert.ThrowsAsync<StoreUnavailableException>(async () => await Store.Bodies.ReadStagedAsync(
            body.Body, 3 * BodyLayout.ChunkOctets, new byte[1], CancellationToken.None));
        await Assert.ThrowsAsync<StoreUnavailableException>(async () => await Store.Bodies.ReadStagedAsync(
            Store.Bodies.NextId(), 0, new byte[1], CancellationToken.None));
    }

    [Fact]
    public async Task The_first_read_reports_a_removed_message()
    {
        var alice = await Store.AddUserAsync("alice");
        var bob = await Store.AddUserAsync("bob");
        var body = Store.Body("for both");
        await Store.CommitAsync(body, StoreSteps.Message(alice, 1, body), StoreSteps.Message(bob, 1, body));
        var buffer = new byte[100];

        Assert.Equal(8, await ReadMessageAsync(alice, 1, body.Body, buffer));
        await Store.CommitAsync(StoreSteps.Removal(alice, 9, 1));

        Assert.Equal(-1, await ReadMessageAsync(alice, 1, body.Body, buffer));
        Assert.Equal(8, await ReadMessageAsync(bob, 1, body.Body, buffer));
        Assert.Equal(-1, await ReadMessageAsync(bob, 1, new BodyId(body.Body.Value + 1), buffer));
        Assert.Equal(8, await Store.Bodies.ReadAsync(body.Body, 0, buffer, CancellationToken.None));
    }

    [Fact]
    public async Task A_batch_read_of_body_prefixes_stops_at_the_first_missing_body()
    {
        var alice = await Store.AddUserAsync();
        var wanted = new List<BodyBeginning>();
        var expected = new List<byte>();
        foreach (var (head, staged, octets) in ((int, int, int)[])
            [(700, 0, 700), (700, 0, 20), (BodyLayout.HeadOctetsMax, 9, 70), (700, 200_000, 150_000), (1, 0, 0),
                (5, 0, 5)])
        {
            var written = new byte[head + staged];
            new Random(head ^ octets).NextBytes(written);
            var body = await StageAsync(written, head);
            await Store.CommitAsync(body, StoreSteps.Message(alice, 1 + wanted.Count, body));
            wanted.Add(new(body.Body, octets));
            expected.AddRange(written[..octets]);
        }

        var read = new byte[expected.Count + 10];
        Assert.Equal(6, await Store.Bodies.ReadBeginningsAsync(wanted.ToArray(), read, CancellationToken.None));
        Assert.Equal(expected, read[..expected.Count]);

        wanted[2] = new(Store.Bodies.NextId(), 10);
        Assert.Equal(2, await Store.Bodies.ReadBeginningsAsync(wanted.ToArray(), read, CancellationToken.None));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task A_batch_read_for_sending_leaves_the_buffer_gaps_untouched(int count)
    {
        var alice = await Store.AddUserAsync();
        var wanted = new List<BodyBeginning>();
        var expected = new List<byte>();
        foreach (var (octets, gap) in new[] { (700, 30), (150_000, 0), (5, 1) }.Take(count))
        {
            var written = new byte[octets];
            new Random(octets).NextBytes(written);
            var body = await StageAsync(written, Math.Min(octets, 700));
            await Store.CommitAsync(body, StoreSteps.Message(alice, 1 + wanted.Count, body));
            wanted.Add(new(body.Body, octets) { Gap = gap });
            expected.AddRange([.. Enumerable.Repeat((byte)'-', gap), .. written]);
        }

        // The second read may come from the store's cache.
        for (var round = 0; round < 2; round++)
        {
            var read = Enumerable.Repeat((byte)'-', expected.Count).ToArray();
            Assert.Equal(count, await Store.Bodies.ReadToSendAsync(wanted.ToArray(), read, CancellationToken.None));
            Assert.Equal(expected, read);
        }
    }

    [Fact]
    public async Task A_body_whose_chunks_are_not_all_there_is_refused()
    {
        var body = await StageAsync(new byte[300_000], 1000);

        Assert.Equal(CommitOutcome.Refused, await Store.CommitAsync(body with { Chunks = body.Chunks + 1 }));
        Assert.Equal(CommitOutcome.Refused, await Store.CommitAsync(body with { Octets = body.Octets + 1 }));
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(body));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(300_000)]
    public async Task A_body_becomes_live_once_and_a_second_commit_reuses_it(int staged)
    {
        var alice = await Store.AddUserAsync("alice");
        var bob = await Store.AddUserAsync("bob");
        var body = await StageAsync(new byte[1000 + staged], 1000);
        Assert.False(await Store.Bodies.ExistsAsync(body.Body, CancellationToken.None));

        CommitOutcome[] outcomes = await Task.WhenAll(
            Store.CommitAsync(body, StoreSteps.Message(alice, 1, body)),
            Store.CommitAsync(body, StoreSteps.Message(bob, 1, body)));

        Assert.Equal([CommitOutcome.Committed, CommitOutcome.Refused], outcomes.Order());
        Assert.True(await Store.Bodies.ExistsAsync(body.Body, CancellationToken.None));
    }

    [Theory]
    [InlineData(2, BodyLayout.ChunkOctets)]
    [InlineData(4, BodyLayout.ChunkOctets)]
    [InlineData(3, BodyLayout.ChunkOctets + 1)]
    [InlineData(3, 0)]
    public async Task A_chunk_out_of_order_or_size_is_refused(int sequence, int octets)
    {
        var id = Store.Bodies.NextId();
        var full = new byte[BodyLayout.ChunkOctets];
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(new StoreOperation.StageChunk(id, 1, full)));
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(new StoreOperation.StageChunk(id, 2, full)));

        var outcome = await Store.CommitAsync(new StoreOperation.StageChunk(id, sequence, new byte[octets]));

        Assert.Equal(CommitOutcome.Refused, outcome);
    }

    [Fact]
    public async Task A_chunk_after_a_partial_chunk_is_refused()
    {
        var id = Store.Bodies.NextId();
        Assert.Equal(CommitOutcome.Committed,
            await Store.CommitAsync(new StoreOperation.StageChunk(id, 1, new byte[5])));

        Assert.Equal(CommitOutcome.Refused, await Store.CommitAsync(new StoreOperation.StageChunk(id, 2, new byte[5])));
    }

    [Fact]
    public async Task A_discarded_body_cannot_be_made_live_and_discarding_twice_is_no_fault()
    {
        var body = await StageAsync(new byte[300_000], 0);

        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(new StoreOperation.DiscardStaged(body.Body)));
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(new StoreOperation.DiscardStaged(body.Body)));
        Assert.Equal(CommitOutcome.Refused, await Store.CommitAsync(body));
    }

    [Fact]
    public async Task A_discard_leaves_a_live_body_alone()
    {
        var alice = await Store.AddUserAsync();
        var body = await StageAsync(new byte[300_000], 10);
        await Store.CommitAsync(body, StoreSteps.Message(alice, 1, body));

        await Store.CommitAsync(new StoreOperation.DiscardStaged(body.Body));

        Assert.Equal(300_000, await Store.Bodies.ReadAsync(body.Body, 0, new byte[400_000], CancellationToken.None));
    }

    [Fact]
    public async Task A_body_is_deleted_ten_minutes_after_its_last_reference()
    {
        var alice = await Store.AddUserAsync("alice");
        var bob = await Store.AddUserAsync("bob");
        var body = await StageAsync(new byte[9_000_000], 10);
        await Store.CommitAsync(body, StoreSteps.Message(alice, 1, body), StoreSteps.Message(bob, 1, body));
        await Store.CommitAsync(StoreSteps.Removal(alice, 9, 1));
        Time.Move(TimeSpan.FromHours(48));
        Assert.Equal(0, await Engine.SweepAsync(Store));

        await Store.CommitAsync(StoreSteps.Removal(bob, 9, 1));
        Time.Move(TimeSpan.FromMinutes(9));
        Assert.Equal(0, await Engine.SweepAsync(Store));
        Assert.Equal(8, await Store.Bodies.ReadAsync(body.Body, 0, new byte[8], CancellationToken.None));
        Time.Move(TimeSpan.FromMinutes(2));

        Assert.Equal(1, await Engine.SweepAsync(Store));
        foreach (var offset in (long[])[0, 8_999_000])
        {
            var failure = await Assert.ThrowsAsync<StoreUnavailableException>(
                async () => await Store.Bodies.ReadAsync(body.Body, offset, new byte[8], CancellationToken.None));
            Assert.True(failure.IsBodyDeleted());
        }
    }

    [Fact]
    public async Task An_erased_user_frees_the_space_at_once_on_a_single_node_and_in_minutes_in_a_cluster()
    {
        await Store.DeliverAsync(await Store.AddUserAsync("alice"), 1, "large");
        await Store.Directory.RemoveAccountAsync("alice", "example.test", Token);
        await Store.Removed.EraseAccountsAsync("alice", "example.test", Token);
        if (Store is PostgresMailStore)
        {
            Time.Move(TimeSpan.FromMinutes(8));
            Assert.Equal(0, await Engine.SweepAsync(Store));
            Time.Move(TimeSpan.FromMinutes(2));
        }

        Assert.Equal(1, await Engine.SweepAsync(Store));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_slow_download_outlives_the_erasure_of_its_user(bool isImap)
    {
        var (alice, octets, piece) = (await Store.AddUserAsync("alice"), new byte[400_000], new byte[100_000]);
        new Random(1).NextBytes(octets);
        var body = await StageAsync(octets, 10);
        await Store.CommitAsync(body, StoreSteps.Message(alice, 1, body));
        Assert.True(isImap
            ? await Store.Bodies.ReadBeginningsAsync(new BodyBeginning[] { new(body.Body, piece.Length) }, piece, Token)
                == 1
            : await ReadMessageAsync(alice, 1, body.Body, piece) == piece.Length);
        await Store.Directory.RemoveAccountAsync("alice", "example.test", Token);
        await Store.Removed.EraseAccountsAsync("alice", "example.test", Token);

        for (var offset = piece.Length; offset < octets.Length; offset += piece.Length)
        {
            Assert.Equal(0, await Engine.SweepAsync(Store));
            if (Store is PostgresMailStore)
            {
                // The sweeper of another node knows only what the database says.
                await CrashAsync();
            }

            Time.Move(TimeSpan.FromMinutes(9));
            Assert.Equal(0, await Engine.SweepAsync(Store));
            Assert.Equal(piece.Length, await Store.Bodies.ReadAsync(body.Body, offset, piece, Token));
            Assert.Equal(octets[offset..(offset + piece.Length)], piece);
        }

        Time.Move(TimeSpan.FromMinutes(11));
        Assert.Equal(1, await Engine.SweepAsync(Store));
    }

    [Fact]
    public async Task An_export_holds_a_body_unless_it_is_due_for_deletion()
    {
        var (alice, bob) = (await Store.AddUserAsync("alice"), await Store.AddUserAsync("bob"));
        var (held, late, shared) = (Store.Body("held"), Store.Body("late"), Store.Body("shared"));
        await Store.CommitAsync(
            held, late, shared, StoreSteps.Message(alice, 1, held), StoreSteps.Message(alice, 2, late),
            StoreSteps.Message(alice, 3, shared), StoreSteps.Message(bob, 1, shared));
        await Store.CommitAsync(StoreSteps.Removal(alice, 9, 1, 2, 3));

        Time.Move(TimeSpan.FromMinutes(9));
        Assert.True(await Store.Bodies.TryHoldAsync(held.Body, Token));
        Time.Move(TimeSpan.FromMinutes(2));
        Assert.False(await Store.Bodies.TryHoldAsync(late.Body, Token));
        Assert.True(await Store.Bodies.TryHoldAsync(shared.Body, Token));
        await CrashAsync();

        Assert.Equal(1, await Engine.SweepAsync(Store));
        Assert.Equal("held", await Store.TextAsync(held.Body));
    }

    [Fact]
    public async Task Bodies_of_a_removed_user_are_deleted_unless_shared()
    {
        var alice = await Store.AddUserAsync("alice");
        var bob = await Store.AddUserAsync("bob");
        await Store.DeliverAsync(alice, 1, "hers alone");
        var both = Store.Body("of both");
        await Store.CommitAsync(both, StoreSteps.Message(alice, 2, both), StoreSteps.Message(bob, 1, both));
        await Store.Directory.RemoveAccountAsync("alice", "example.test", CancellationToken.None);
        Time.Move(TimeSpan.FromHours(25));

        Assert.Equal(1, await Engine.SweepAsync(Store));
        Assert.Equal("of both", await Store.TextAsync(both.Body));
    }

    [Fact]
    public async Task Abandoned_chunks_are_deleted_after_an_hour()
    {
        var id = Store.Bodies.NextId();
        var chunk = new byte[BodyLayout.ChunkOctets];
        await Store.CommitAsync(new StoreOperation.StageChunk(id, 1, chunk));
        Time.Move(TimeSpan.FromMinutes(59));
        await Store.CommitAsync(new StoreOperation.StageChunk(id, 2, chunk));
        Time.Move(TimeSpan.FromMinutes(59));
        Assert.Equal(0, await Engine.SweepAsync(Store));
        Time.Move(TimeSpan.FromMinutes(2));

        Assert.Equal(1, await Engine.SweepAsync(Store));
        Assert.Equal(CommitOutcome.Refused, await Store.CommitAsync(new StoreOperation.StageChunk(id, 3, chunk)));
    }

    protected virtual async Task<StoreOperation.InsertBody> StageAsync(byte[] octets, int head)
    {
        var id = Store.Bodies.NextId();
        var chunks = 0;
        for (var offset = head; offset < octets.Length; offset += BodyLayout.ChunkOctets)
        {
            var size = Math.Min(BodyLayout.ChunkOctets, octets.Length - offset);
            var chunk = new StoreOperation.StageChunk(id, ++chunks, octets.AsMemory(offset, size));
            Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(chunk));
        }

        return new StoreOperation.InsertBody(id, octets.AsMemory(0, head), octets.Length, chunks);
    }

    private async Task<int> ReadMessageAsync(MailboxId mailbox, long number, BodyId body, byte[] buffer) =>
        await Store.Bodies.ReadMessageAsync(mailbox, new MessageNumber(number), body, buffer, CancellationToken.None);
}
