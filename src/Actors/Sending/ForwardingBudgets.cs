using System.Collections.Immutable;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Sending;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Sending;

/// <summary>
/// Limits the mail that outsiders can trigger: forwards, redirects, automatic replies and DSNs (invariant I13). A copy
/// is counted before its first delivery attempt, in a commit that also marks it, so the count is exact on any number of
/// nodes and includes mail that is released from the quarantine.
/// </summary>
internal sealed class ForwardingBudgets(
    SendingPolicy policy, MailboxOwners owners, IOutboundStore store, ICommitter committer, Spool spool,
    TimeProvider time, ILogger<ForwardingBudgets> log)
{
    public const string Reached = "the forwarding limit is reached";
    public const string Delayed = $"delayed: {Reached}";
    public const string Dropped = $"dropped: {Reached}";

    /// <summary>The store refuses a count if another transfer has taken the room since it was read.</summary>
    private const int AttemptsMax = 5;

    private const int LoggedMax = 10_000;

    // Limits the log to one line in an hour for each budget.
    private readonly BoundedCache<Charge, bool> _logged = new(LoggedMax, TimeSpan.FromHours(1), time);

    public static bool MustCount(SpoolRow row) => row.Remote is { Clearance.Charge.IsBudget: true, IsCounted: false };

    /// <summary>Counts as many of the rows as the budget has room for.</summary>
    /// <param name="rows">Uncounted copies with the same clearance.</param>
    /// <returns>The rows that are above the budget.</returns>
    /// <exception cref="StoreUnavailableException">The rows could not be counted.</exception>
    public async ValueTask<ImmutableArray<SpoolRow>> CountAsync(ImmutableArray<SpoolRow> rows)
    {
        var charge = rows[0].Remote!.Clearance!.Charge;
        for (var attempt = 0; attempt < AttemptsMax; attempt++)
        {
            var limits = await LimitsOfAsync(charge);
            var room = rows.Length;
            foreach (var limit in limits)
            {
                var (hour, day) = await store.CountSentAsync(limit.User, limit.Now, CancellationToken.None);
                room = (int)Math.Min(room, Math.Min(Left(limit.PerHour, hour), Left(limit.PerDay, day)));
            }

            if (limits.Count == 0 || room == 0 || await TryCountAsync(limits, rows[..room]))
            {
                return rows[room..];
            }
        }

        throw new StoreUnavailableException("Forwarded mail could not be counted.");

        static long Left(int limit, long used) => limit == 0 ? long.MaxValue : Math.Max(0, limit - used);
    }

    /// <summary>Reports rows that were delayed or dropped to the metrics, the log and the user.</summary>
    public void Exceeded(ImmutableArray<SpoolRow> rows)
    {
        var row = rows[0];
        var charge = row.Remote!.Clearance!.Charge;
        policy.Metrics.Limited(charge.User == default ? SendingLimit.Aliases : SendingLimit.Forwarding, rows.Length);
        if (!_logged.TryGet(charge, out _))
        {
            _logged.Set(charge, true);
            SendingLog.BudgetReached(log, row.Body.Value, row.Envelope.Recipient);
        }

        if (charge.Kind == ChargeKind.BudgetOrDelay && row.Remote!.Clearance!.Route.User != default)
        {
            spool.Notify(LimitNotice.Delayed, charge.User);
        }
    }

    /// <summary>Returns the user's budget. A per-user limit of the user or the tenant is also its ceiling.</summary>
    private static int BudgetOf(SendingValue budget, SendingValue ownLimit)
    {
        var isCeiling =
            ownLimit is { From: SendingLevel.Tenant or SendingLevel.User or SendingLevel.Plan, Number: > 0 };
        return isCeiling && SendingSetting.Exceeds(budget.Text, ownLimit.Text) ? ownLimit.Number : budget.Number;
    }

    /// <summary>Returns one count of no recipients for each limit that is set.</summary>
    private async ValueTask<List<StoreOperation.CountSent>> LimitsOfAsync(Charge charge)
    {
        var now = time.GetUtcNow();
        var isUser = charge.User != default;
        var tenant = charge.Tenant;
        if (isUser && await owners.FindAsync(charge.User.Mailbox) is { } owner)
        {
            // The user may have moved to another tenant since the copy was queued.
            tenant = owner.Tenant;
        }

        var rules = await policy.GetAsync(tenant);
        IReadOnlyDictionary<string, string>? own = null;
        StoreOperation.CountSent ofCause;
        if (isUser)
        {
            own = await policy.OfUserAsync(charge.User);
            ofCause = new(
                SentCounters.BudgetOf(charge.User), now, Recipients: 0,
                PerHour: BudgetOf(Of(SendingSetting.ForwardPerHour), Of(SendingSetting.UserPerHour)),
                PerDay: BudgetOf(Of(SendingSetting.ForwardPerDay), Of(SendingSetting.UserPerDay)));
        }
        else
        {
            ofCause = new(
                SentCounters.AliasesOf(tenant), now, Recipients: 0,
                PerHour: Of(SendingSetting.AliasPerHour).Number,
                PerDay: Of(SendingSetting.AliasPerDay).Number);
        }

        var ofTenant = new StoreOperation.CountSent(
            SentCounters.BudgetsOf(tenant), now, Recipients: 0,
            PerHour: Of(SendingSetting.TenantPerHour).Number,
            PerDay: Of(SendingSetting.TenantPerDay).Number);
        List<StoreOperation.CountSent> limits = [ofCause, ofTenant];
        limits.RemoveAll(static limit => limit is { PerHour: 0, PerDay: 0 });
        return limits;

        SendingValue Of(SendingSetting setting) => rules.Of(setting, tenant, own);
    }

    private async ValueTask<bool> TryCountAsync(List<StoreOperation.CountSent> limits, ImmutableArray<SpoolRow> rows)
    {
        var unit = new CommitUnit(1);
        unit.Contribute(committer, null, [
            .. limits.Select(limit => limit with { Recipients = rows.Length }),
            .. rows.Select(static row => new StoreOperation.MarkSpooled(row.Id, RemoteCopy.Counted)),
        ]);
        return await unit.Completion == CommitOutcome.Committed;
    }
}
