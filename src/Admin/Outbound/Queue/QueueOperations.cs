using System.Collections.Immutable;
using System.Globalization;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Admin.Outbound.Queue;

/// <summary>Manages accepted messages that have not yet reached their mailbox or their remote server.</summary>
internal sealed class QueueOperations(
    CallerDirectory lookup, ISpoolStore spool, IOutboundStore outbound, QueueWrites writes, QueueFailures failures,
    OutboundOptions options, TimeProvider time)
{
    public const SpoolMarks Held = SpoolMarks.HeldByLimit | SpoolMarks.HeldByOperator;

    /// <summary>A change to many entries commits this many at a time, so that other mail is not held up.</summary>
    private const int RowsPerCommit = 500;

    public async Task<Outcome<Page<QueuedView>>> ListAsync(
        Caller caller, QueueRequest request, PageRequest page, CancellationToken cancellationToken)
    {
        if ((caller.Require(Permission.ReadHost) ?? page.Fault) is { } refusal)
        {
            return refusal;
        }

        if (!page.TryAfterNumber(out var after))
        {
            return PageRequest.InvalidAfter;
        }

        MailboxId? mailbox = null;
        if (request.Mailbox is { } address)
        {
            if (await lookup.FindUserAsync(caller, address, cancellationToken) is not { } account)
            {
                return Refusal.NotFound("mailbox", address);
            }

            mailbox = account.Id.Mailbox;
        }

        var filter = new SpoolFilter(mailbox, request.Recipient, request.Domain, request.User, request.Held == true);
        var rows = await spool.ListAsync(filter, new SpoolId(after), page.RowsToRead, cancellationToken);
        var found = await failures.FindAsync(rows, cancellationToken);
        return page.Of(rows, row => View(row, found.GetValueOrDefault(row.Id.Value)), row => Text(row.Id));
    }

    public Task<Outcome<QueuedView>> FindAsync(Caller caller, string id, CancellationToken cancellationToken) =>
        WithRowAsync<QueuedView>(
            caller, Permission.ReadHost, id, async row => View(row, await DomainFailureAsync(row, cancellationToken)),
            cancellationToken);

    public Task<Outcome<QueueReasonView>> ExplainAsync(Caller caller, string id, CancellationToken cancellationToken) =>
        WithRowAsync<QueueReasonView>(
            caller, Permission.ReadHost, id,
            async row => new QueueReasonView(
                QueueReason.Of(row, await DomainFailureAsync(row, cancellationToken), options.IsOn, time.GetUtcNow())),
            cancellationToken);

    public Task<Outcome<RetriedView>> RetryAsync(Caller caller, string id, CancellationToken cancellationToken) =>
        WithRowAsync<RetriedView>(caller, Permission.ChangeHost, id, async row =>
        {
            if (row.Remote is { IsHeld: true })
            {
                return Refusal.Invalid("\"id\"", "The message is held; release it instead.");
            }

            await writes.MakeDueAsync(caller, [row]);
            return new RetriedView(1);
        }, cancellationToken);

    public Task<Outcome<QueueChangeView>> SetHeldAsync(
        Caller caller, string id, bool isHeld, CancellationToken cancellationToken) =>
        WithRowAsync<QueueChangeView>(caller, Permission.ChangeHost, id, async row =>
        {
            if (row.Remote is not { } remote)
            {
                return Refusal.Invalid("\"id\"", "The message is for a local mailbox; only outbound mail can be held.");
            }

            if (remote.IsHeld == isHeld)
            {
                return new QueueChangeView(0);
            }

            if (isHeld)
            {
                await writes.HoldAsync(caller, [row]);
            }
            else
            {
                await writes.ReleaseAsync(caller, [row]);
            }

            return new QueueChangeView(1);
        }, cancellationToken);

    public Task<Outcome<QueueChangeView>> RemoveAsync(
        Caller caller, string id, bool sendsBounce, CancellationToken cancellationToken) =>
        WithRowAsync<QueueChangeView>(caller, Permission.ChangeHost, id, async row =>
        {
            await writes.RemoveAsync(caller, [row], sendsBounce);
            return new QueueChangeView(1);
        }, cancellationToken);

    public async Task<Outcome<RetriedView>> RetryAllAsync(Caller caller, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeHost) is { } denied)
        {
            return denied;
        }

        var retried = await ChangeAllAsync(
            after => spool.ListAsync(new SpoolFilter(), after, RowsPerCommit, cancellationToken),
            static row => row.Remote is not { IsHeld: true } && !WaitingForwards.IsMarked(row),
            rows => writes.MakeDueAsync(caller, rows));
        return new RetriedView(retried);
    }

    /// <param name="user">The sender whose held messages are released, or null for all senders.</param>
    public Task<Outcome<QueueChangeView>> ReleaseAllAsync(
        Caller caller, string? user, CancellationToken cancellationToken) =>
        ChangeHeldAsync(caller, user, rows => writes.ReleaseAsync(caller, rows), cancellationToken);

    /// <param name="user">The sender whose held messages are removed, or null for all senders.</param>
    public Task<Outcome<QueueChangeView>> RemoveAllAsync(
        Caller caller, string? user, bool sendsBounce, CancellationToken cancellationToken) =>
        ChangeHeldAsync(caller, user, rows => writes.RemoveAsync(caller, rows, sendsBounce), cancellationToken);

    /// <summary>Reads the queue page by page, changes the selected rows, and returns how many there were.</summary>
    private static async Task<long> ChangeAllAsync(
        Func<SpoolId, ValueTask<ImmutableArray<SpoolRow>>> readAfter, Func<SpoolRow, bool> isSelected,
        Func<ImmutableArray<SpoolRow>, Task> change)
    {
        var changed = 0L;
        var after = default(SpoolId);
        while (await readAfter(after) is { IsEmpty: false } rows)
        {
            ImmutableArray<SpoolRow> selected = [.. rows.Where(isSelected)];
            await change(selected);
            changed += selected.Length;
            after = rows[^1].Id;
            if (rows.Length < RowsPerCommit)
            {
                break;
            }
        }

        return changed;
    }

    private static string Text(SpoolId id) => id.Value.ToString(CultureInfo.InvariantCulture);

    private static QueuedView View(SpoolRow row, DomainTrouble? failure) => View(QueueFailures.Apply(row, failure));

    private static QueuedView View(SpoolRow row) => new(
        Text(row.Id),
        row.Body.Value.ToString("X", CultureInfo.InvariantCulture),
        row.Envelope.Sender,
        row.Envelope.Recipient,
        row.Octets,
        row.Queued,
        row.Attempts,
        row.NextAttempt < row.Queued ? row.Queued : row.NextAttempt,
        row.LastError,
        row.Remote?.Queue.Domain,
        HoldReasonOf(row));

    private static string? HoldReasonOf(SpoolRow row)
    {
        if (row.Remote is not { IsHeld: true } held)
        {
            return null;
        }

        if (row.Traits.HasFlag(MessageTraits.Junk))
        {
            return "junk";
        }

        return held.Marks.HasFlag(SpoolMarks.HeldByOperator) ? "operator" : "limit";
    }

    private async Task<Outcome<QueueChangeView>> ChangeHeldAsync(
        Caller caller, string? user, Func<ImmutableArray<SpoolRow>, Task> change, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeHost) is { } denied)
        {
            return denied;
        }

        var changed = await ChangeAllAsync(
            after => outbound.ListMarkedAsync(Held, user, after, RowsPerCommit, cancellationToken),
            static _ => true, change);
        return new QueueChangeView(changed);
    }

    private async Task<DomainTrouble?> DomainFailureAsync(SpoolRow row, CancellationToken cancellationToken) =>
        (await failures.FindAsync([row], cancellationToken)).GetValueOrDefault(row.Id.Value);

    private async Task<Outcome<T>> WithRowAsync<T>(
        Caller caller, Permission permission, string id, Func<SpoolRow, Task<Outcome<T>>> action,
        CancellationToken cancellationToken)
        where T : class
    {
        if (caller.Require(permission) is { } denied)
        {
            return denied;
        }

        if (!long.TryParse(id, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
        {
            return Refusal.NotFound("queued message", id);
        }

        var found = await spool.FindAsync(new SpoolId(number), cancellationToken);
        if (found is not { } row || row.Remote is { IsQuarantined: true })
        {
            return Refusal.NotFound("queued message", id);
        }

        return await action(row);
    }
}
