using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Objects;
using MailCluster.Shared.Mailboxes;
using MailCluster.Storage.ColdMail;
using MailCluster.Storage.ObjectStorage;
using MailCluster.Storage.Sqlite;
using MailCluster.Storage.Stores;
using Microsoft.Extensions.Logging.Abstractions;

namespace MailCluster.Simulation.Objects;

/// <summary>
/// A run in which the product's packer and rewriter work on small bodies (decision 99). Any number of them run at once,
/// as on nodes that disagree about a shard. Mailboxes share bodies, and some PUTs store too few bytes.
/// </summary>
internal sealed class PackingRun(ulong seed, Database empty, DroppedRule dropped)
    : BucketRun(seed, empty, dropped), IKeyWrapper
{
    private const int Mailboxes = 2;

    private const string ListBodies =
        $"SELECT b.id, b.chunks, b.head, {PackPlace.Columns} FROM body b {PackPlace.Join}";

    private const string InsertMessage = """
        INSERT INTO message (mailbox, number, folder, uid, modseq, body, octets, wire_octets, internal_date)
        VALUES ($1, $2, 1, 1, 1, $3, 1, 1, $4)
        """;

    private static readonly PackLimits Limits = new(Octets: 4096, Bodies: 12);

    /// <summary>The bodies that have been read back, each with the pack's bytes that it was read from.</summary>
    private readonly HashSet<(byte[] Content, PackPlace? Place, byte[]? Pack)> _verified = [];

    private bool _hasFaults = true;

    public int Packed { get; private set; }

    public int Repacked { get; private set; }

    protected override int Steps => 2000;

    protected override string ListObjects => "SELECT name FROM pack";

    protected override (int Weight, Action Run)[] OwnMoves =>
    [
        (400, Step), (10, () => Start(PackAsync(Any(), Chance.Between(1, Mailboxes)))),
        (12, () => Start(RewriteAsync(Any()))), (16, () => Start(RemoveAsync(Any()))),
        (1, () => Start(UnpackAsync(Any()))),
    ];

    public byte[] Wrap(ReadOnlySpan<byte> key) => key.ToArray();

    public byte[] Unwrap(ReadOnlySpan<byte> wrapped) => wrapped.ToArray();

    protected override Func<bool> CaptureNeeds(Site site)
    {
        var bodies = SqliteSqlEngine.Completed(site.Parts.ListAsync(ListBodies, Read));
        var isComplete = bodies.Length == site.Needs.Count;
        return () => isComplete && bodies.All(IsReadable);

        StoredBody Read(ISqlRow row) => new(
            row.Number(0), row.Number(1) < 0, row.Octets(2), PackPlace.Read(row, 3), site.Needs[KeyOf(row.Number(0))]);
    }

    /// <summary>Delivers a few bodies, plain or sealed, each to one mailbox or to all.</summary>
    protected override Task DeliverAsync(Site site) => site.Parts.WriteAsync(
        async session =>
        {
            for (var count = Chance.Between(1, 4); count > 0; count--)
            {
                var id = NextId(site);
                var number = NextSerial();
                var content = Encoding.ASCII.GetBytes(FormattableString.Invariant($"Subject: {number}\r\n\r\n"));
                var isSealed = Chance.OneIn(2);
                var head = isSealed ? SealedBody.SealWhole(id, content, this) : content;
                await session.RunAsync(
                    "INSERT INTO body (id, octets, chunks, head) VALUES ($1, $2, $3, $4)",
                    id, content.Length, isSealed ? BodyRows.Sealed : 0, head);
                site.Needs.Add(KeyOf(id), content);

                var first = Chance.Between(1, Mailboxes);
                var last = Chance.OneIn(3) ? Mailboxes : first;
                for (var mailbox = first; mailbox <= last; mailbox++)
                {
                    await session.RunAsync("INSERT OR IGNORE INTO mailbox (id, tenant) VALUES ($1, 1)", mailbox);
                    await session.RunAsync(InsertMessage, mailbox, number, id, GetUtcNow().ToUnixTimeMilliseconds());
                }
            }

            return true;
        },
        default);

    protected override Task RemoveAsync(Site site) => site.Parts.WriteAsync(
        async session =>
        {
            // Most removals hit packed mail, so that packs become sparse.
            var candidates = Chance.OneIn(4) ? "SELECT id FROM body" : "SELECT body FROM packed_body ORDER BY body";
            if (await session.NumbersAsync(candidates) is not [_, ..] all)
            {
                return false;
            }

            var body = Chance.Of(all);
            await session.RunAsync("DELETE FROM message WHERE body = $1", body);
            await PackChanges.RemoveAsync(session, [body], GetUtcNow());
            await session.RunAsync("DELETE FROM body WHERE id = $1", body);
            return site.Needs.Remove(KeyOf(body));
        },
        default);

    protected override string? FinishOwnWork()
    {
        _hasFaults = false;
        Tick(2);
        for (var mailbox = 1; mailbox <= Mailboxes; mailbox++)
        {
            Finish(PackAsync(Live, mailbox));
        }

        Finish(RewriteAsync(Live));
        var left = Live.Parts.Query($"""
            SELECT 'cold mail is not packed' FROM body WHERE id NOT IN (SELECT body FROM packed_body)
            UNION ALL SELECT 'a sparse pack is left' FROM pack WHERE live_octets * 2 < octets
            UNION ALL SELECT 'a pack has wrong counts' FROM pack
            WHERE (live_bodies, live_octets) IS NOT (SELECT count(*), sum(octets) FROM packed_body WHERE pack = id)
            UNION ALL SELECT 'the total is wrong' WHERE ({Counters.PackedBodies}) <> (SELECT count(*) FROM packed_body)
            """);
        return left.FirstOrDefault();
    }

    private static string KeyOf(long body) => body.ToString(CultureInfo.InvariantCulture);

    /// <summary>Ids come from the database, so a restored one issues them again.</summary>
    private static long NextId(Site site) => long.Parse(
        site.Parts.Query("UPDATE id_block SET next = next + 1 WHERE kind = 'body' RETURNING next")[0],
        CultureInfo.InvariantCulture);

    private bool IsReadable(StoredBody body)
    {
        var pack = body.Place is null ? null : Bucket.GetValueOrDefault(body.Place.Name);
        if (!body.IsSealed)
        {
            return body.Place is null && body.Head.SequenceEqual(body.Content);
        }

        if (body.Place is not null && _verified.Contains((body.Content, body.Place, pack)))
        {
            return true;
        }

        try
        {
            var opened = body.Place?.Open(body.Id, body.Head, body.Place.CutFrom(pack).Span, this)
                ?? SealedBody.Open(body.Id, body.Head, this);
            _verified.Add((body.Content, body.Place, pack));
            return opened.Inline.SequenceEqual(body.Content);
        }
        catch (Exception failure) when (failure is ObjectStoreException or CryptographicException)
        {
            return false;
        }
    }

    private PackWriter WriterOf(Site site)
    {
        var store = site.Parts.Query("SELECT id FROM history WHERE number = 1")[0];
        var isLossy = _hasFaults && Chance.OneIn(10);
        var objects = new LossyBucket(site.Parts, isLossy, isReadBack: Dropped != DroppedRule.APackIsReadBack);
        return new(site.Parts, objects, this, NewName, Limits, new(site.Parts, TimeSpan.Zero, this), this);

        // The serial stands for the random part, so that a seed always lists the bucket in the same order.
        PackName NewName()
        {
            var id = NextId(site);
            return new(id, FormattableString.Invariant($"{ObjectNames.PrefixOf(store)}{NextSerial()}-pack-{id:x}"));
        }
    }

    private async Task PackAsync(Site site, long mailbox)
    {
        var packer = new MailboxPacker(
            new(site.Parts, isSqlite: true), WriterOf(site), static (_, _) => throw new NotSupportedException(),
            NullLogger.Instance);
        var age = new ColdAge(GetUtcNow().AddHours(-1).ToUnixTimeMilliseconds(), Number: 0);
        try
        {
            PackResult result;
            do
            {
                result = await packer.PackAsync(mailbox, age, default);
                Packed += result.Bodies;
            }
            while (result.HasMore);
        }
        catch (ObjectStoreException) when (_hasFaults)
        {
            // The job would try again in its next pass.
        }
    }

    private async Task RewriteAsync(Site site)
    {
        var rewriter = new PackRewriter(site.Parts, WriterOf(site), this, NullLogger.Instance);
        var sparse = await site.Parts.ReadAsync(static session => PackRows.ListSparseAsync(session, 0, 100), default);
        try
        {
            foreach (var pack in sparse)
            {
                var result = await rewriter.RewriteAsync(pack.Id, default);
                Repacked += result.Bodies;
            }
        }
        catch (ObjectStoreException) when (_hasFaults)
        {
            // The job would try again in its next pass.
        }
    }

    /// <summary>Moves one body back into its row, under a new key.</summary>
    private async Task UnpackAsync(Site site)
    {
        var rows = new BodyRows(site.Parts, isSqlite: true);
        var forms = await rows.ListFormsAsync(0, 1000, default);
        if (forms.Where(form => form.IsPacked && site.Needs.ContainsKey(KeyOf(form.Id))).ToArray() is [_, ..] packed)
        {
            var body = Chance.Of(packed);
            var head = SealedBody.SealWhole(body.Id, site.Needs[KeyOf(body.Id)], this);
            await rows.ReplaceAsync(body, head, BodyRows.Sealed, null, GetUtcNow(), default);
        }
    }

    /// <param name="Content">The bytes that were delivered.</param>
    private sealed record StoredBody(long Id, bool IsSealed, byte[] Head, PackPlace? Place, byte[] Content);
}
