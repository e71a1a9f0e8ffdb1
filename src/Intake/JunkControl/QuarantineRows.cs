using System.Collections.Immutable;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Shared;
using MailCluster.Shared.Diagnosis.MessageTrace;
using MailCluster.Shared.Learning;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Tracing;
using MailCluster.Storage.Stores.Filters;

namespace MailCluster.Intake.JunkControl;

/// <summary>
/// Moves message copies into and out of the quarantine. A copy leaves in the commit that deletes its spool row, so it
/// is released at most once, whichever nodes try.
/// </summary>
internal sealed class QuarantineRows(
    QuarantineStore store, ISpoolStore spool, Spool delivery, ICommitter committer, HeldJunkOptions options,
    QuarantineSize size, PolicyMetrics metrics, MailTrace trace, JunkOptions junk, TimeProvider time)
{
    /// <summary>Returns the form in which a junk row is stored in the quarantine.</summary>
    public static SpoolRow Parked(SpoolRow row, TenantId tenant) => row with
    {
        NextAttempt = null,
        LastError = "quarantined",
        Remote = row.Remote is { } remote
            ? remote with { Marks = (remote.Marks & ~SpoolMarks.HeldByOperator) | SpoolMarks.Quarantined }
            : RemoteCopy.InQuarantine(tenant),
    };

    /// <summary>Returns how long the tenant's junk is kept, or null if it has no quarantine or that is full.</summary>
    public async ValueTask<TimeSpan?> FindRoomAsync(TenantId tenant, CancellationToken cancellationToken)
    {
        var keepFor = await store.FindKeepForAsync(tenant, cancellationToken);
        if (keepFor is null || !await store.IsFullAsync(tenant, options.QuarantinedPerTenantMax, cancellationToken))
        {
            return keepFor;
        }

        metrics.Quarantine("full");
        return null;
    }

    /// <summary>Writes the entries, runs the commit that adds their spool rows, and records the result.</summary>
    public async Task AddAsync(IReadOnlyList<QuarantineEntry> entries, string source, Func<Task<bool>> commit)
    {
        await store.AddAsync(entries, CancellationToken.None);
        if (!await commit())
        {
            // The outcome of a failed commit can be unknown, so the entries stay until they expire.
            return;
        }

        foreach (var entry in entries)
        {
            size.Add(1);
            SpoolSender.Trace(trace, entry.Row, TraceKind.Waiting, DeliveryOutcomes.Quarantined + entry.Reason, source);
        }

        metrics.Quarantine("added", entries.Count);
    }

    /// <returns>False if the copy has already left the quarantine.</returns>
    public async Task<bool> ReleaseAsync(QuarantineEntry entry, AuditEntry audit)
    {
        var (row, remote) = (entry.Row, entry.Row.Remote!);
        var released = row with
        {
            Id = spool.NextId(),
            Queued = time.GetUtcNow(),
            NextAttempt = DateTimeOffset.UnixEpoch,
            LastError = null,
            Traits = row.Traits & ~MessageTraits.Junk,
            Remote = row.Mailbox == default ? remote with { Marks = remote.Marks & ~SpoolMarks.Quarantined } : null,
        };
        var lesson = new StoreOperation.RecordLessons(row.Mailbox, LessonKind.NotJunk, released.Queued)
        {
            Spooled = released.Id,
        };
        StoreOperation[] lessons = junk.Learns && row.Mailbox != default ? [lesson] : [];
        if (!await TakeAsync([row], [new StoreOperation.InsertSpool(released), Record(audit), .. lessons]))
        {
            return false;
        }

        SpoolSender.Trace(trace, row, TraceKind.Waiting, DeliveryOutcomes.Released);
        delivery.Committed([released]);
        await LeftAsync(entry, "released");
        return true;
    }

    /// <inheritdoc cref="ReleaseAsync"/>
    public async Task<bool> RemoveAsync(QuarantineEntry entry, AuditEntry audit)
    {
        if (!await TakeAsync([entry.Row], Record(audit)))
        {
            return false;
        }

        SpoolSender.Trace(trace, entry.Row, TraceKind.Removed, "deleted from the quarantine");
        await LeftAsync(entry, "removed");
        return true;
    }

    /// <summary>Deletes junk without a bounce, because its sender is usually forged.</summary>
    /// <returns>False if one of the rows is gone. Nothing is deleted then.</returns>
    public async Task<bool> ExpireAsync(ImmutableArray<SpoolRow> rows, string reason)
    {
        if (!await TakeAsync(rows))
        {
            return false;
        }

        foreach (var row in rows)
        {
            SpoolSender.Trace(trace, row, TraceKind.Removed, reason);
        }

        return true;
    }

    /// <summary>Reads the size again, which other nodes change too.</summary>
    public async Task RecountAsync(CancellationToken cancellationToken) =>
        size.Rows = await store.CountAsync(cancellationToken);

    private StoreOperation.RecordAudit Record(AuditEntry audit) => new(audit, time.GetUtcNow());

    private async Task LeftAsync(QuarantineEntry entry, string how)
    {
        metrics.Quarantine(how);
        size.Add(-1);
        try
        {
            await store.DeleteAsync([entry.Row], CancellationToken.None);
        }
        catch (StoreUnavailableException)
        {
            // The entry is no longer shown, and is deleted when it expires.
        }
    }

    /// <exception cref="StoreUnavailableException">The change could not be committed.</exception>
    private async Task<bool> TakeAsync(ImmutableArray<SpoolRow> rows, params StoreOperation[] others)
    {
        var unit = new CommitUnit(1);
        unit.Contribute(
            committer, null, [.. others, .. rows.Select(static row => new StoreOperation.TakeSpooled(row.Id))]);
        return await unit.Completion switch
        {
            CommitOutcome.Committed => true,
            CommitOutcome.Refused => false,
            var outcome => throw new StoreUnavailableException($"The store is not accepting writes: {outcome}."),
        };
    }
}
