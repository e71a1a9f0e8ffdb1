using System.Text;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tests.StoreConformance;
using MailCluster.Actors.Tests.StoreConformance.Mailboxes;
using MailCluster.Objects;
using MailCluster.Shared;
using MailCluster.Storage.ObjectStorage;
using Xunit;

namespace MailCluster.Actors.Tests.Mailboxes.ObjectStorage;

/// <summary>Runs the body suite with sealed bodies and objects, and adds outages, damage, moves and deletion.</summary>
public abstract class SealedBodySuite(SealingEngine sealing) : BodySuite(sealing)
{
    private const int Large = 400_000;

    private MailboxId _mailbox;
    private int _messages;

    private BodyStorage Storage => sealing.Storage;

    private IObjectStore Objects => Storage.Bucket!.Objects;

    [Fact]
    public async Task Only_a_large_body_becomes_an_object_and_nothing_is_stored_in_plain_text()
    {
        var (small, large) = (await DeliverAsync(BodyLayout.HeadOctetsMax), await DeliverAsync(Large));

        var stored = Assert.Single(await ListAsync());
        Assert.Equal(large.Id.Value, ObjectNames.BodyOf(stored.Name));
        Assert.InRange(stored.Octets, Large / 2, Large * 3 / 4);
        Assert.Equal(["0"], await Engine.QueryAsync("SELECT count(*) FROM body_chunk"));
        foreach (var body in (Mail[])[small, large])
        {
            var row = await Storage.Bodies.Rows.FindAsync(body.Id.Value, 0, 0, Token);
            Assert.Equal(-1, row!.Head.AsSpan().IndexOf("confidential"u8));
            Assert.InRange(row.Head.Length, 1, body == large ? ISealedBodies.InlineOctets : 52_000);
        }

        await CrashAsync();
        await AssertReadsAsync(small, large);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task During_an_outage_new_bodies_go_into_the_database_and_are_moved_afterwards(bool sealsAll)
    {
        await ConfigureAsync(sealing.Options with { CacheSize = 0 }, sealsAll);
        var before = await DeliverAsync(Large);
        var during = new List<Mail>();

        await sealing.DuringOutageAsync(async () =>
        {
            during.AddRange([await DeliverAsync(Large), await DeliverAsync(Large + 1)]);
            await AssertReadsAsync([.. during]);
            Assert.False(Storage.Bucket!.State.IsWritable);
            Assert.Equal(2, await Storage.Unmoved.CountAsync(Token));
            Assert.Equal(ObjectFault.Unavailable, await FaultAsync(before));
            var header = new byte[ISealedBodies.InlineOctets];
            Assert.Equal(header.Length, await Store.Bodies.ReadAsync(before.Id, 0, header, Token));
            Assert.Equal(before.Octets[..header.Length], header);
        });

        await Storage.CheckAsync(Token);
        Assert.False(await Storage.MaintainAsync(Token));
        await Engine.SweepAsync(Store);
        Assert.Equal(3, (await ListAsync()).Count);
        Assert.Equal(["0"], await Engine.QueryAsync(
            "SELECT (SELECT count(*) FROM body_chunk) + (SELECT count(*) FROM sealed_frame) "
            + "+ (SELECT count(*) FROM unmoved_body)"));
        await AssertReadsAsync([before, .. during]);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1 << 30)]
    public async Task A_missing_truncated_or_altered_object_is_an_error_and_the_audit_names_it(long cacheSize)
    {
        Mail[] mail = [await DeliverAsync(Large), await DeliverAsync(Large), await DeliverAsync(Large)];
        var intact = await DeliverAsync(Large);
        var objects = (await ListAsync()).OrderBy(static each => ObjectNames.BodyOf(each.Name)).ToArray();
        await Objects.DeleteAsync(objects[0].Name, Token);
        await RewriteAsync(objects[1], static octets => octets[..1000]);
        await RewriteAsync(objects[2], static octets => [.. octets[..^50], (byte)~octets[^50], .. octets[^49..]]);
        await ConfigureAsync(sealing.Options with { CacheSize = cacheSize });

        ObjectFault[] faults = [ObjectFault.Missing, ObjectFault.Damaged, ObjectFault.Damaged];
        Assert.Equal(faults, await Task.WhenAll(mail.Select(FaultAsync)));
        await AssertReadsAsync(intact);
        var walk = new BodyWalk(Storage, Time);
        var findings = await WalkAsync(after => walk.AuditAsync(false, after, long.MaxValue, Token));
        Assert.Equal(
            mail.Select(static each => each.Id.Value).Zip(faults),
            findings.Select(static each => (each.Body.Id, each.Fault)));
        Assert.All(findings, static finding => Assert.Equal(["alice@example.test"], finding.Mailboxes));
        Assert.Equal(2, (await WalkAsync(after => walk.AuditAsync(true, after, long.MaxValue, Token))).Count);
    }

    [Fact]
    public async Task An_object_is_deleted_only_after_the_backup_retention_period()
    {
        var (kept, removed) = (await DeliverAsync(Large), await DeliverAsync(Large));
        var abandoned = await StageAsync(Text(Large), BodyLayout.HeadOctetsMax);
        var orphan = ObjectNames.InObjectStore(Storage.Bucket!.Ownership.Store, removed.Id.Value);
        await Objects.PutAsync(orphan, new MemoryStream([1, 2, 3]), Token);
        await Store.CommitAsync(StoreSteps.Removal(_mailbox, 9, 2));

        Time.Move(TimeSpan.FromHours(25));
        await Engine.SweepAsync(Store);
        var (orphans, _) = await Storage.Bucket.Collector.FindOrphansAsync(null, Token);
        Assert.Equal([new(orphan, 3)], orphans);
        await Storage.Bucket.Collector.ReleaseAsync(orphans, Token);
        Assert.Equal(CommitOutcome.Refused, await Store.CommitAsync(abandoned));

        Time.Move(sealing.Options.BackupRetention - TimeSpan.FromHours(1));
        await Storage.MaintainAsync(Token);
        Assert.Equal(4, (await ListAsync()).Count);

        Time.Move(TimeSpan.FromHours(2));
        await Storage.MaintainAsync(Token);
        Assert.Equal(kept.Id.Value, ObjectNames.BodyOf(Assert.Single(await ListAsync()).Name));
        Assert.Equal(["0"], await Engine.QueryAsync("SELECT count(*) FROM loose_object"));
    }

    [Fact]
    public async Task An_object_that_cannot_be_deleted_does_not_block_other_deletions()
    {
        var bucket = Storage.Bucket!;
        string[] names =
            [.. Enumerable.Range(1, 20).Select(id => ObjectNames.InObjectStore(bucket.Ownership.Store, id))];
        var collector = new ObjectCollector(
            Storage.Bodies.Rows.Engine, new LockedObject(names[0]), bucket.Ownership, TimeSpan.Zero, Time);
        await collector.ReleaseAsync([.. names.Select(static name => new ListedObject(name, 1))], Token);
        Time.Move(TimeSpan.FromHours(1));

        Assert.Equal(19, await collector.DeleteAsync(Token));
        Assert.Equal([names[0]], await Engine.QueryAsync("SELECT name FROM loose_object"));
        await Assert.ThrowsAsync<ObjectStoreException>(() => collector.DeleteAsync(Token));
    }

    [Fact]
    public async Task A_body_cannot_be_committed_once_its_object_has_been_released()
    {
        var body = await StageAsync(Text(Large), BodyLayout.HeadOctetsMax);
        Time.Move(TimeSpan.FromHours(2));
        await Storage.Bodies.SweepAsync(Token);

        Assert.Equal(["1"], await Engine.QueryAsync("SELECT count(*) FROM staged"));
        Assert.Equal(CommitOutcome.Refused, await Store.CommitAsync(body));
    }

    [Fact]
    public async Task Bodies_move_between_all_forms_while_they_are_read()
    {
        var plain = await base.StageAsync(Text(Large), 700);
        _mailbox = await Store.AddUserAsync();
        await Store.CommitAsync(plain, StoreSteps.Message(_mailbox, ++_messages, plain));
        Mail[] mail = [new(plain.Body, Text(Large)), await DeliverAsync(0), await DeliverAsync(Large + 1)];

        // Each row is: to objects, sealed, and then the numbers of plain rows, plain chunks and objects in use.
        foreach (var (toObjects, sealsAll, expected) in ((bool, bool, string)[])
            [(false, true, "0 0 0"), (true, true, "0 0 2"), (false, false, "3 6 0"), (true, false, "1 0 2")])
        {
            await ConfigureAsync(sealing.Options, sealsAll);
            var moving = WalkAsync(after => new BodyWalk(Storage, Time).MoveAsync(toObjects, after, 1L << 40, Token));
            do
            {
                await AssertReadsAsync(mail);
            }
            while (!moving.IsCompleted);

            Assert.Empty(await moving);
            await AssertReadsAsync(mail);
            Assert.Equal([expected], await Engine.QueryAsync(
                "SELECT (SELECT count(*) FROM body WHERE chunks >= 0) || ' ' || (SELECT count(*) FROM body_chunk) "
                + "|| ' ' || (SELECT count(*) FROM body WHERE object LIKE '%/bodies/%')"));
        }
    }

    [Fact]
    public async Task The_cache_stays_within_its_size_and_serves_an_outage()
    {
        const long CacheSize = 1_500_000;
        await ConfigureAsync(sealing.Options with { CacheSize = CacheSize });
        var mail = new List<Mail>();
        for (var count = 0; count < 8; count++)
        {
            mail.Add(await DeliverAsync(Large));
        }

        await sealing.DuringOutageAsync(async () =>
        {
            await AssertReadsAsync(mail[^1]);
            Assert.Equal(ObjectFault.Unavailable, await FaultAsync(mail[0]));
        });

        foreach (var file in Directory.GetFiles(sealing.CacheDirectory))
        {
            await File.WriteAllBytesAsync(file, new byte[Large], Token);
        }

        await AssertReadsAsync([.. mail.AsEnumerable().Reverse()]);
        Assert.InRange(new DirectoryInfo(sealing.CacheDirectory).GetFiles().Sum(file => file.Length), 1, CacheSize);
    }

    [Fact]
    public async Task Without_room_for_local_files_a_body_is_staged_in_the_database_and_moved_later()
    {
        await File.WriteAllTextAsync(sealing.CacheDirectory, "This file is in the way of the directory.", Token);
        var mail = await DeliverAsync(Large);
        await AssertReadsAsync(mail);
        Assert.Empty(await ListAsync());

        File.Delete(sealing.CacheDirectory);
        await Storage.MaintainAsync(Token);
        Assert.Single(await ListAsync());
        await AssertReadsAsync(mail);
    }

    [Theory]
    [InlineData("INSERT INTO history (number, id) VALUES (2, 'restored')", "restored or moved copy")]
    [InlineData("UPDATE body_store SET generation = 0", "restored or moved copy")]
    [InlineData("UPDATE history SET id = 'another'", "belongs to another cluster")]
    public async Task Another_database_neither_writes_nor_deletes_until_it_claims_the_bucket(string change, string why)
    {
        var mail = await DeliverAsync(Large);
        await Store.CommitAsync(StoreSteps.Removal(_mailbox, 2, 1));
        Time.Move(TimeSpan.FromHours(25));
        await Engine.SweepAsync(Store);
        var prefix = ObjectNames.PrefixOf(Storage.Bucket!.Ownership.Store);
        await Engine.QueryAsync(change);

        Assert.Contains(why, await Storage.Bucket.Ownership.RenewAsync(false, Token), StringComparison.Ordinal);
        Time.Move(sealing.Options.BackupRetention * 2);
        Assert.Equal(0, await Storage.Bucket.Collector.DeleteAsync(Token));
        await Storage.CheckAsync(Token);
        mail = await DeliverAsync(Large);
        await AssertReadsAsync(mail);
        Assert.Single(await Objects.ListAsync(prefix, null, Token));

        var refusal = await Storage.Bucket.Ownership.ClaimAsync(isForced: true, Token);
        Assert.Equal(why.Contains("another", StringComparison.Ordinal), refusal is not null);
        await Storage.CheckAsync(Token);
        await Storage.MaintainAsync(Token);
        Assert.Equal(refusal is null ? 2 : 1, (await Objects.ListAsync(prefix, null, Token)).Count);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_read_only_node_knows_whether_it_is_a_copy_even_during_an_outage(bool isRestored)
    {
        await Engine.QueryAsync(isRestored ? "INSERT INTO history (number, id) VALUES (2, 'restored')" : "SELECT 1");

        await sealing.DuringOutageAsync(() => ConfigureAsync(sealing.Options with { ReadOnly = true }));
        Assert.Equal(isRestored, Storage.Bucket!.Ownership.IsCopy);
        await Storage.CheckAsync(Token);
        Assert.Equal(isRestored, Storage.Bucket.Ownership.IsCopy);
    }

    [Fact]
    public async Task Damage_in_a_late_frame_fails_the_next_read_at_its_start_until_it_is_repaired()
    {
        await ConfigureAsync(sealing.Options with { CacheSize = 0 });
        var mail = await DeliverAsync(Large);
        var stored = Assert.Single(await ListAsync());
        await RewriteAsync(stored, Flip);

        Assert.Equal(ObjectFault.Damaged, await FaultAsync(mail));
        await Assert.ThrowsAsync<StoreUnavailableException>(
            () => Store.Bodies.ReadAsync(mail.Id, 0, new byte[BodyLayout.HeadOctetsMax], Token).AsTask());
        await RewriteAsync(stored, Flip);
        await AssertReadsAsync(mail);

        static byte[] Flip(byte[] octets) => [.. octets[..^50], (byte)~octets[^50], .. octets[^49..]];
    }

    [Fact]
    public async Task A_missing_object_is_not_lost_while_the_bucket_is_unclaimed()
    {
        var mail = await DeliverAsync(Large);
        await Objects.DeleteAsync(Assert.Single(await ListAsync()).Name, Token);
        await Engine.QueryAsync("INSERT INTO history (number, id) VALUES (2, 'restored')");
        await ConfigureAsync(sealing.Options with { CacheSize = 0 });

        Assert.Equal(ObjectFault.Unavailable, await FaultAsync(mail));
    }

    /// <summary>The staging has no committer, so the test fails if it queues a discard.</summary>
    [Fact]
    public async Task A_replaced_body_leaves_no_discard_that_could_delete_the_new_one()
    {
        var (staging, text) = (new BodyStaging(Store.Bodies, null!) { MayBeLocal = true }, Text(100_000));
        await staging.StageAsync(1, new byte[BodyLayout.ChunkOctets], Token);
        staging.Discard();
        await staging.StageAsync(1, text.AsMemory(100), Token);
        Assert.True(await staging.FinishAsync(text.AsMemory(0, 100)));

        var body = new StoreOperation.InsertBody(staging.Body, text.AsMemory(0, 100), text.Length, 1);
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(body));
        await AssertReadsAsync(new Mail(body.Body, text));
    }

    protected override async Task<StoreOperation.InsertBody> StageAsync(byte[] octets, int head)
    {
        var (staging, chunks) = (new BodyStaging(Store.Bodies, Store.Committer) { MayBeLocal = true }, 0);
        foreach (var chunk in octets[head..].Chunk(BodyLayout.ChunkOctets))
        {
            Assert.Equal(CommitOutcome.Committed, await staging.StageAsync(++chunks, chunk, Token));
        }

        var staged = new byte[octets.Length - head];
        await Store.Bodies.ReadStagedAsync(staging.Body, 0, staged, Token);
        Assert.True(staged.AsSpan().SequenceEqual(octets.AsSpan(head)));
        Assert.True(await staging.FinishAsync(octets.AsMemory(0, head)));
        return new(staging.Body, octets.AsMemory(0, head), octets.Length, chunks);
    }

    /// <summary>Returns a message with an attachment that does not compress. It depends only on the size.</summary>
    private static byte[] Text(int octets)
    {
        var attachment = new byte[octets];
        new Random(octets).NextBytes(attachment);
        return Encoding.ASCII.GetBytes("Subject: confidential\r\n\r\n"
            + Convert.ToBase64String(attachment, Base64FormattingOptions.InsertLineBreaks))[..octets];
    }

    private static async Task<List<BodyFinding>> WalkAsync(Func<long, Task<WalkStep>> walk)
    {
        var findings = new List<BodyFinding>();
        for (long? after = 0; after is not null;)
        {
            var step = await walk(after.Value);
            findings.AddRange(step.Findings);
            after = step.Next;
        }

        return findings;
    }

    private Task ConfigureAsync(ObjectStoreOptions options, bool sealsAll = true) =>
        sealing.ConfigureAsync(Store, Time, options, sealsAll);

    private Task<IReadOnlyList<ListedObject>> ListAsync() =>
        Objects.ListAsync(ObjectNames.PrefixOf(Storage.Bucket!.Ownership.Store), null, Token);

    private async Task<Mail> DeliverAsync(int octets)
    {
        _mailbox = _messages == 0 ? await Store.AddUserAsync() : _mailbox;
        var body = await StageAsync(Text(octets), Math.Min(octets, BodyLayout.HeadOctetsMax));
        Assert.Equal(
            CommitOutcome.Committed, await Store.CommitAsync(body, StoreSteps.Message(_mailbox, ++_messages, body)));
        return new(body.Body, Text(octets));
    }

    private async Task RewriteAsync(ListedObject stored, Func<byte[], byte[]> change)
    {
        var content = new MemoryStream();
        await Objects.GetAsync(stored.Name, 0, stored.Octets, content, Token);
        await Objects.PutAsync(stored.Name, new MemoryStream(change(content.ToArray())), Token);
    }

    private async Task<ObjectFault> FaultAsync(Mail mail) => Assert.IsType<ObjectStoreException>(
        (await Assert.ThrowsAsync<StoreUnavailableException>(() => AssertReadsAsync(mail))).InnerException).Fault;

    private async Task AssertReadsAsync(params Mail[] all)
    {
        foreach (var mail in all)
        {
            var (read, piece) = (new MemoryStream(), new byte[BodyLayout.HeadOctetsMax]);
            while (await Store.Bodies.ReadAsync(mail.Id, read.Length, piece, Token) is > 0 and var count)
            {
                read.Write(piece, 0, count);
            }

            Assert.True(read.ToArray().AsSpan().SequenceEqual(mail.Octets));
        }
    }

    private sealed record Mail(BodyId Id, byte[] Octets);

    private sealed class LockedObject(string locked) : IObjectStore
    {
        public Task DeleteAsync(string name, CancellationToken cancellationToken) => name == locked
            ? Task.FromException(new ObjectStoreException(ObjectFault.Unavailable, "Locked.")) : Task.CompletedTask;

        public Task<long?> GetAsync(
            string name, long offset, long octets, Stream target, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public Task PutAsync(string name, Stream content, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public Task<long?> SizeAsync(string name, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public Task<IReadOnlyList<ListedObject>> ListAsync(
            string prefix, string? after, CancellationToken cancellationToken) => throw new NotSupportedException();

        public void Dispose()
        {
        }
    }
}
