using System.Collections.Immutable;
using MailCluster.Actors.Diagnosis.MessageTrace;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Diagnosis.MessageTrace;
using MailCluster.Shared.Tracing;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Tracing;

/// <param name="Events">The events, newest first.</param>
/// <param name="Next">
/// The position before which the next page starts, or null if this is the last page. A short or empty page can still
/// have a next one if the search reached its work limit.
/// </param>
public readonly record struct TracePage(ImmutableArray<TraceEvent> Events, TracePlace? Next);

/// <param name="IsPartial">True if there were too many events for one summary, so only the newest were counted.</param>
public readonly record struct TraceReport(TraceSummary Summary, bool IsPartial);

/// <summary>
/// Searches the message trace of all nodes. This node's events are flushed first. The last few seconds of other nodes'
/// events may be missing.
/// </summary>
public sealed class TraceSearch(MailTrace trace, ITraceStore store, ILoggerFactory log)
{
    /// <summary>The maximum number of events examined for one page, which takes a second or two.</summary>
    private const int EventsPerPage = 2_000_000;

    /// <summary>The maximum number of blocks whose keys are examined for one page.</summary>
    private const int BlocksPerPage = 50_000;

    private const int EventsPerReport = 10_000_000;

    /// <summary>
    /// The maximum number of messages searched per Message-ID, newest first. A sender can reuse an id without limit.
    /// </summary>
    internal const int MessagesPerIdMax = 200;

    private const int TenantsPerMessageMax = 1000;
    private const int KeysPerRead = 512;
    private const int BlocksPerRead = 32;

    private readonly ILogger _log = log.CreateLogger("MailCluster.Trace");

    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async Task<TracePage> FindAsync(
        TraceFilter filter, TracePlace? before, int limit, CancellationToken cancellationToken)
    {
        await trace.FlushAsync(cancellationToken);
        if (filter.MessageId is not null)
        {
            filter = filter with { MessageId = null, Messages = await FindMessagesAsync(filter, cancellationToken) };
        }

        if (filter.Messages is [])
        {
            return new([], null);
        }

        // Clients fetch and remove a local copy under the id of its own body.
        var wanted = filter.Messages ?? (filter.Message is { } one ? [one] : []);
        var copies = await FindSourcesAsync(wanted, cancellationToken);
        filter = copies.Count == 0 ? filter : filter with { Message = null, Messages = [.. wanted.Union(copies.Keys)] };
        var page = await SearchAsync(filter, wanted, copies, before, limit, cancellationToken);
        copies = !wanted.IsEmpty ? copies : await FindSourcesAsync(
            [
                .. page.Events.Where(static what => what.Kind is TraceKind.Fetched or TraceKind.Removed)
                    .Select(static what => what.Message).Distinct(),
            ],
            cancellationToken);
        return page with { Events = [.. page.Events.Select(what => WithQueueId(what, copies))] };
    }

    /// <summary>Reads only the blocks around the time at which the message was accepted.</summary>
    internal async Task<(TenantId Tenant, string Subject)[]> FindSubjectsAsync(
        BodyId message, DateTimeOffset accepted, CancellationToken cancellationToken)
    {
        var filter = SubjectEntry.FilterFor(message) with
        {
            Since = accepted - MailTrace.BlockSpan, Until = accepted + MailTrace.BlockSpan,
        };
        var page = await SearchAsync(filter, [], [], null, TenantsPerMessageMax, cancellationToken);
        return [.. page.Events.Select(SubjectEntry.Read)];
    }

    /// <summary>Returns the newest matching events or index entries of the whole trace, as they are stored.</summary>
    internal async Task<List<TraceEvent>> ListAsync(TraceFilter filter, int limit, CancellationToken cancellationToken)
    {
        await trace.FlushAsync(cancellationToken);
        return await CollectAsync(filter, limit, cancellationToken);
    }

    private static TraceEvent WithQueueId(TraceEvent what, Dictionary<BodyId, BodyId> sources) =>
        sources.TryGetValue(what.Message, out var source) ? what with { Message = source } : what;

    private async ValueTask<Dictionary<BodyId, BodyId>> FindSourcesAsync(
        ImmutableArray<BodyId> bodies, CancellationToken cancellationToken) =>
        bodies.IsEmpty || store is not ICopyBodies stored
            ? [] : (await stored.ListCopiesAsync(bodies, cancellationToken)).Distinct().ToDictionary();

    /// <summary>Resolves a Message-ID header. The message may have been accepted before the filter's start.</summary>
    private async Task<ImmutableArray<BodyId>> FindMessagesAsync(
        TraceFilter filter, CancellationToken cancellationToken)
    {
        var entries = new TraceFilter
        {
            Kind = TraceKind.MessageId, MessageId = filter.MessageId, Message = filter.Message,
        };
        return [.. from entry in await CollectAsync(entries, MessagesPerIdMax, cancellationToken) select entry.Message];
    }

    private async Task<List<TraceEvent>> CollectAsync(TraceFilter filter, int limit, CancellationToken stop)
    {
        List<TraceEvent> events = [];
        TracePlace? before = null;
        do
        {
            var page = await SearchAsync(filter, [], [], before, limit - events.Count, stop);
            events.AddRange(page.Events);
            before = page.Next;
        }
        while (before is not null && events.Count < limit);
        return events;
    }

    /// <param name="messages">The messages whose stored state supplements the trace.</param>
    private async Task<TracePage> SearchAsync(
        TraceFilter filter, ImmutableArray<BodyId> messages, Dictionary<BodyId, BodyId> sources, TracePlace? before,
        int limit, CancellationToken cancellationToken)
    {
        var found = new Found(before ?? TracePlace.Last, limit);
        var from = TracePacking.IdOf((filter.Since ?? DateTimeOffset.UnixEpoch.AddDays(1)) - MailTrace.BlockSpan);
        var next = BeforeId(filter.Until, before);
        var (events, blocks) = (0, 0);
        while (true)
        {
            var keys = await store.ListAsync(from, next, KeysPerRead, cancellationToken);
            var wanted = keys.Where(block => filter.MayTakeOf(new TraceKeys(block.Keys))).ToArray();
            foreach (var some in wanted.Chunk(BlocksPerRead))
            {
                if (found.IsComplete(some[0].Id))
                {
                    return found.Page();
                }

                await ReadAsync(
                    some, filter, (block, index, what) => found.Add(block, index, WithQueueId(what, sources)),
                    cancellationToken);
                events += some.Sum(static block => block.Events);
            }

            if (keys.Length < KeysPerRead)
            {
                break;
            }

            next = keys[^1].Id;
            blocks += keys.Length;
            if (found.IsComplete(next))
            {
                return found.Page();
            }

            // Events before this time may not have been read yet. Stop only if this page gets further than the last.
            var known = (TracePacking.StartOf(next) + MailTrace.BlockSpan).ToUnixTimeMilliseconds();
            if ((events > EventsPerPage || blocks > BlocksPerPage) && (before is not { } last || known < last.Time - 1))
            {
                return found.PageDownTo(known);
            }
        }

        if (before is null && filter.Kind != TraceKind.MessageId)
        {
            foreach (var message in messages)
            {
                await AddStoredAsync(message, filter, found, cancellationToken);
            }
        }

        return found.Page();
    }

    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async Task<TraceReport> SummarizeAsync(
        DateTimeOffset since, DateTimeOffset until, CancellationToken cancellationToken)
    {
        await trace.FlushAsync(cancellationToken);
        var summary = new TraceSummary();
        var filter = new TraceFilter { Since = since, Until = until };
        var from = TracePacking.IdOf(since - MailTrace.BlockSpan);
        var next = TracePacking.IdOf(until);
        var events = 0L;
        while (events < EventsPerReport)
        {
            var keys = await store.ListAsync(from, next, KeysPerRead, cancellationToken);
            foreach (var some in keys.Chunk(BlocksPerRead))
            {
                await ReadAsync(some, filter, (_, _, what) => summary.Add(what), cancellationToken);
                events += some.Sum(static block => block.Events);
            }

            if (keys.Length < KeysPerRead)
            {
                return new(summary, IsPartial: false);
            }

            next = keys[^1].Id;
        }

        return new(summary, IsPartial: true);
    }

    private static long BeforeId(DateTimeOffset? until, TracePlace? before)
    {
        var id = until is { } end ? TracePacking.IdOf(end) : long.MaxValue;
        return before is { } position && position.Time < DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()
            ? Math.Min(id, TracePacking.IdOf(DateTimeOffset.FromUnixTimeMilliseconds(position.Time + 1)))
            : id;
    }

    private async Task ReadAsync(
        TraceBlockKeys[] blocks, TraceFilter filter, Action<long, int, TraceEvent> found,
        CancellationToken cancellationToken)
    {
        foreach (var block in await store.ReadAsync([.. blocks.Select(static one => one.Id)], cancellationToken))
        {
            if (!TracePacking.TryRead(block, filter, (index, what) => found(block.Id, index, what)))
            {
                TraceLog.Damaged(_log, block.Id);
            }
        }
    }

    /// <summary>
    /// Adds events derived from the message's stored state where the trace lacks them, as after a crash or when events
    /// were dropped.
    /// </summary>
    private async Task AddStoredAsync(
        BodyId message, TraceFilter filter, Found found, CancellationToken cancellationToken)
    {
        if (await store.FindMessageAsync(message, cancellationToken) is not { } stored)
        {
            return;
        }

        foreach (var copy in stored.Copies)
        {
            if (!found.Has(TraceKind.Delivered, message, copy.Mailbox))
            {
                Add(new TraceEvent(copy.Since, TraceKind.Delivered, message, copy.Mailbox, stored.Octets));
            }
        }

        foreach (var row in stored.Waiting)
        {
            if (!found.Has(TraceKind.Waiting, message, row.Mailbox))
            {
                var waiting = Delivery.SpoolSender.EventOf(row, TraceKind.Waiting, row.LastError ?? "");
                Add(waiting with { Time = row.Queued });
            }
        }

        if (stored.UnreferencedSince is { } since && !found.Has(TraceKind.Removed, message))
        {
            Add(new TraceEvent(
                since, TraceKind.Removed, message, default, stored.Octets, Reason: "No mailbox has it any more."));
        }

        void Add(TraceEvent what)
        {
            if (filter.MayTake(what.Time.ToUnixTimeMilliseconds(), what.Kind, message) && filter.Takes(what))
            {
                found.Add(0, 0, what);
            }
        }
    }

    /// <summary>Collects the newest matching events, keeping only a few pages' worth.</summary>
    private sealed class Found(TracePlace before, int limit)
    {
        private readonly List<(TracePlace Place, TraceEvent Event)> _events = [];

        public bool Has(TraceKind kind, BodyId message, MailboxId? mailbox = null) => _events.Exists(one =>
            one.Event.Kind == kind && one.Event.Message == message
            && (mailbox is null || one.Event.Mailbox == mailbox));

        public void Add(long block, int index, TraceEvent what)
        {
            var position = new TracePlace(what.Time.ToUnixTimeMilliseconds(), block, index);
            if (position.CompareTo(before) < 0)
            {
                _events.Add((position, what));
                if (_events.Count > 4 * (limit + 1))
                {
                    Trim();
                }
            }
        }

        /// <summary>
        /// Returns whether the page is complete, because this block and older ones cannot contribute to it.
        /// </summary>
        public bool IsComplete(long block)
        {
            if (_events.Count <= limit)
            {
                return false;
            }

            Trim();
            return _events[limit].Event.Time >= TracePacking.StartOf(block) + MailTrace.BlockSpan;
        }

        public TracePage Page()
        {
            Trim();
            return new(
                [.. _events.Take(limit).Select(static one => one.Event)],
                _events.Count > limit ? _events[limit - 1].Place : null);
        }

        /// <param name="time">How far back the search is complete; older events may not have been read.</param>
        public TracePage PageDownTo(long time)
        {
            _events.RemoveAll(one => one.Place.Time <= time);
            var page = Page();
            return page with { Next = page.Next ?? new TracePlace(time + 1, 0, 0) };
        }

        private void Trim()
        {
            _events.Sort(static (left, right) => right.Place.CompareTo(left.Place));
            if (_events.Count > limit + 1)
            {
                _events.RemoveRange(limit + 1, _events.Count - limit - 1);
            }
        }
    }
}
