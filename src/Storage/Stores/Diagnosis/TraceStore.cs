using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores.Diagnosis;

/// <param name="spooled">Lists the spool rows of a message.</param>
internal sealed class TraceStore(
    ISqlEngine engine, Func<BodyId, CancellationToken, ValueTask<ImmutableArray<SpoolRow>>> spooled)
    : ITraceStore, ICopyBodies
{
    public async Task WriteAsync(
        ImmutableArray<TraceBlock> blocks, int month, ImmutableArray<KeyValuePair<long, MailTraffic>> traffic,
        CancellationToken cancellationToken)
    {
        _ = await engine.WriteBookkeepingAsync(
            async session =>
            {
                foreach (var block in blocks)
                {
                    _ = await WriteAsync(session, block).ConfigureAwait(false);
                }

                foreach (var some in traffic.Chunk(TraceSql.TrafficPerInsert))
                {
                    await AddTrafficAsync(session, month, some.ToDictionary()).ConfigureAwait(false);
                }

                return true;
            },
            cancellationToken).ConfigureAwait(false);
    }

    public ValueTask<ImmutableArray<TraceBlockKeys>> ListAsync(
        long from, long before, int limit, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.ListAsync(
                TraceSql.ListKeys, row => new TraceBlockKeys(row.Number(0), (int)row.Number(1), row.Octets(2)), from,
                before, (long)limit),
            cancellationToken);

    public ValueTask<ImmutableArray<TraceBlock>> ReadAsync(
        ImmutableArray<long> ids, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            async session =>
            {
                var blocks = ImmutableArray.CreateBuilder<TraceBlock>(ids.Length);
                foreach (var id in ids)
                {
                    blocks.AddRange(await session.ListAsync(
                        TraceSql.ReadBlock,
                        row => new TraceBlock(row.Number(0), (int)row.Number(1), row.Octets(2), row.Octets(3)), id)
                        .ConfigureAwait(false));
                }

                return blocks.ToImmutable();
            },
            cancellationToken);

    public Task<bool> TrimAsync(long before, long eventsMax, CancellationToken cancellationToken) =>
        engine.WriteAsync(
            async session =>
            {
                var firstMonth = TraceSql.FirstMonth(TracePacking.StartOf(before));
                var rows = 0;
                foreach (var sql in (string[])[TraceSql.TrimTraffic, TraceSql.TrimTrafficTotals])
                {
                    rows += await session.RunAsync(sql, firstMonth, TraceSql.RowsPerTrim).ConfigureAwait(false);
                }

                var (due, dueEvents) = (new List<long>(), 0L);
                foreach (var (id, events, total) in await session.ListAsync(
                    TraceSql.ListOldest, static row => (row.Number(0), row.Number(1), row.Number(2)),
                    (long)TraceSql.BlocksPerTrim).ConfigureAwait(false))
                {
                    if (id < before || total - dueEvents > eventsMax)
                    {
                        due.Add(id);
                        dueEvents += events;
                    }
                }

                _ = await session.RunAsync(TraceSql.Trim, due.ToArray()).ConfigureAwait(false);
                return due.Count == TraceSql.BlocksPerTrim || rows >= TraceSql.RowsPerTrim;
            },
            cancellationToken);

    public async ValueTask<StoredMessage?> FindMessageAsync(BodyId message, CancellationToken cancellationToken)
    {
        var (octets, copies, unreferenced) = await engine.ReadAsync(
            async session => (
                await session.ListAsync(TraceSql.FindBody, row => row.Number(0), message.Value).ConfigureAwait(false),
                await session.ListAsync(
                    TraceSql.FindCopies, row => new StoredCopy(new MailboxId(row.Number(0)), Date(row.Number(1))),
                    message.Value).ConfigureAwait(false),
                await session.ListAsync(TraceSql.FindUnreferenced, row => Date(row.Number(0)), message.Value)
                    .ConfigureAwait(false)),
            cancellationToken).ConfigureAwait(false);
        return octets is not [var size]
            ? null
            : new StoredMessage(
                size, copies, await spooled(message, cancellationToken).ConfigureAwait(false),
                copies.IsEmpty && unreferenced is [var since] ? since : null);
    }

    public ValueTask<ImmutableArray<(BodyId Copy, BodyId Source)>> ListCopiesAsync(
        IEnumerable<BodyId> bodies, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.ListAsync(
            TraceSql.ListTails, static row => (new BodyId(row.Number(0)), new BodyId(row.Number(1))),
            bodies.Select(static body => body.Value).ToArray()),
        cancellationToken);

    /// <summary>Writes a block inside the caller's transaction.</summary>
    public static ValueTask<int> WriteAsync(ISqlSession session, TraceBlock block) => session.RunAsync(
        TraceSql.WriteBlock, block.Id, (long)block.Events, block.Keys.ToArray(), block.Octets.ToArray());

    /// <summary>All nodes write the rows in the order of their mailboxes, so they cannot deadlock.</summary>
    private static async ValueTask AddTrafficAsync(ISqlSession session, long month, Dictionary<long, MailTraffic> more)
    {
        var owners = await session.ListAsync(
            TraceSql.ListTrafficOwners, static row => (Id: row.Number(0), Tenant: row.Number(1), Domain: row.Number(2)),
            more.Keys.ToArray()).ConfigureAwait(false);
        await session.InsertAsync(
            "traffic",
            [
                new("month", Enumerable.Repeat(month, owners.Length).ToArray()),
                new("tenant", owners.Select(static owner => owner.Tenant).ToArray()),
                new("domain", owners.Select(static owner => owner.Domain).ToArray()),
                new("mailbox", owners.Select(static owner => owner.Id).ToArray()),
                new("received", owners.Select(owner => more[owner.Id].Received).ToArray()),
                new("received_octets", owners.Select(owner => more[owner.Id].ReceivedOctets).ToArray()),
                new("fetched", owners.Select(owner => more[owner.Id].Fetched).ToArray()),
                new("fetched_octets", owners.Select(owner => more[owner.Id].FetchedOctets).ToArray()),
            ],
            TraceSql.AddToTraffic).ConfigureAwait(false);
    }

    private static DateTimeOffset Date(long milliseconds) => DateTimeOffset.FromUnixTimeMilliseconds(milliseconds);
}
