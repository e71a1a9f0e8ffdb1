using System.Collections.Immutable;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Cluster;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Sharing;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Text;
using MailCluster.Shared.Tracing;

namespace MailCluster.Actors.Delivery;

/// <summary>
/// Moves waiting mail between a mailbox's queue and that of its relay host, after the state of a move has changed. The
/// actor that would deliver a row calls it, and one commit replaces the row, so no copy takes both ways (invariant I2).
/// </summary>
/// <remarks>The methods throw <see cref="StoreUnavailableException"/>.</remarks>
internal sealed class Rerouting(
    AccountDirectory directory, MailboxOwners owners, ISpoolStore store, ElsewhereRows remote, ICommitter committer,
    MailTrace trace, WaitingForwards forwards)
{
    private const int PageRows = 500;

    /// <summary>True for a copy that only the mailbox here can take. It waits for as long as the move lasts.</summary>
    public static bool StaysHere(SpoolRow row) => row.Envelope.Origin?.Kind is OriginKind.Notice or OriginKind.Account
        || (row.Traits & (MessageTraits.ArchiveCopy | MessageTraits.CalendarOnly | MessageTraits.Junk)) != 0;

    /// <param name="rows">Rows of one mailbox.</param>
    /// <returns>True if any of them has left the mailbox's queue.</returns>
    public async ValueTask<bool> ToRelayHostAsync(ImmutableArray<SpoolRow> rows, ShardEpoch guard, Spool spool)
    {
        if (rows.All(StaysHere) || await owners.FindAsync(rows[0].Mailbox) is not { } user
            || !user.Allows(MailboxAction.Relay)
            || await directory.FindHostedAsync(user.DomainName, CancellationToken.None) is not { Relay: not null })
        {
            return false;
        }

        var hasMoved = false;
        foreach (var row in rows.Where(static row => !StaysHere(row)))
        {
            var relayed = Relayed(row, user);
            var dropped = await forwards.ListAsync(row, isDeep: true);
            var plan = new SpoolPlan([], [relayed])
            {
                Extra = [.. dropped.Select(static each => new StoreOperation.TakeSpooled(each.Id))],
                Charges = ElsewhereRows.IsOwn(relayed) && relayed.Envelope.Origin is { } origin
                    ? await remote.CountAsync(origin.User, origin.Tenant, 1) : [],
            };
            var isReplaced = await ReplaceAsync(row, plan, guard, spool.Committed) || (!plan.Charges.IsEmpty
                && await ReplaceAsync(row, await spool.Planner.HoldAsync(plan), guard, spool.Committed));
            if (isReplaced)
            {
                hasMoved = true;
                dropped.ForEach(each => SpoolSender.Trace(
                    trace, each, TraceKind.Waiting, "routed again: the relay host applies the user's forwarding"));
            }
        }

        return hasMoved;
    }

    /// <summary>Makes the forwards due that wait for these rows. Call it before the rows end here.</summary>
    public async ValueTask ReleaseForwardsAsync(ImmutableArray<SpoolRow> rows, ShardEpoch guard, Spool spool)
    {
        List<SpoolRow> due = [];
        foreach (var row in rows)
        {
            due.AddRange(await forwards.ListAsync(row, isDeep: false));
        }

        if (due.Count == 0)
        {
            return;
        }

        if (!await CommitAsync([.. due.SelectMany(forwards.Release)], guard))
        {
            throw new StoreUnavailableException("The forwards of held mail could not be released.");
        }

        spool.BecameDue(due);
    }

    /// <summary>Queues a relay host's row for the mailbox and forwarding of its user, if that user is here.</summary>
    /// <returns>False if the row is still to be sent.</returns>
    public async ValueTask<bool> FromRelayHostAsync(
        SpoolRow row, ShardEpoch guard, Action<ImmutableArray<SpoolRow>> committed)
    {
        if (await FindUserHereAsync(row) is not { } user)
        {
            return false;
        }

        var path = SmtpAddress.Read(row.Envelope.Recipient);
        var verdict = StaysHere(row) ? null
            : await directory.ResolveAsync(path.LocalPart, path.Domain, ProvedSender.Nobody, CancellationToken.None);
        var to = verdict is RecipientVerdict.Unavailable
            ? throw new StoreUnavailableException("The recipient could not be looked up.")
            : verdict as RecipientVerdict.Local ?? new([user.Id.Mailbox]);
        var alias = row.IsArchiveCopy ? null : row.Remote!.ForwardedBy;
        var copies = CopiesOf(row, to, alias ?? row.Envelope.Recipient, row.Remote!.LocalHops);

        // After a refusal, the row is gone or belongs to another node.
        _ = await ReplaceAsync(row, new([], copies), guard, committed, "the user is on this server");
        return true;
    }

    /// <summary>Returns the rows that replace an outbound row whose recipient is resolved here.</summary>
    /// <param name="recipient">The envelope recipient of the local copies.</param>
    /// <param name="hops">The <see cref="RemoteCopy.LocalHops"/> of the remote ones.</param>
    public ImmutableArray<SpoolRow> CopiesOf(SpoolRow row, RecipientVerdict.Local to, string recipient, int hops)
    {
        var tls = row.Remote!.Marks & SpoolMarks.RequiresTls;
        ImmutableArray<SpoolRow> copies =
        [
            .. to.Mailboxes.Select(mailbox => Renewed(row) with
            {
                Mailbox = mailbox, Envelope = row.Envelope with { Recipient = recipient },
                Traits = (row.Traits & ~MessageTraits.LoopChecked)
                    | (tls == SpoolMarks.None ? MessageTraits.None : MessageTraits.RequiresTls),
            }),
            .. to.Elsewhere.Select(far => Renewed(row) with
            {
                Envelope = row.Envelope with { Recipient = far.Address, Others = null },
                Remote = RemoteCopy.For(row.Envelope.Origin!, far, tls | (SpoolMarks)(hops * RemoteCopy.LocalHop)),
            }),
        ];
        return forwards.Defer(copies, to);
    }

    /// <summary>Lists the rows that wait for a domain's relay host, although their users are here.</summary>
    public async IAsyncEnumerable<SpoolRow> ListMisroutedAsync(string domain)
    {
        if (await directory.FindHostedAsync(domain, CancellationToken.None) is not { Relay: not null })
        {
            yield break;
        }

        ImmutableArray<SpoolRow> page = [];
        do
        {
            page = await store.ListAsync(
                new(Domain: domain), page.IsEmpty ? default : page[^1].Id, PageRows, CancellationToken.None);
            foreach (var row in page)
            {
                if (!forwards.IsWaiting(row) && await FindUserHereAsync(row) is not null)
                {
                    yield return row;
                }
            }
        }
        while (page.Length == PageRows);
    }

    private static bool IsAddressOf(AccountRecord user, string address) =>
        AddressName.TryParse(address, out var name)
        && DomainName.ToAscii(name.Domain) == DomainName.ToAscii(user.DomainName)
        && (name.LocalPart.Equals(user.LocalPart, StringComparison.OrdinalIgnoreCase)
            || (name.TryWithoutTag(out var plain)
                && plain.LocalPart.Equals(user.LocalPart, StringComparison.OrdinalIgnoreCase)));

    private async ValueTask<AccountRecord?> FindUserHereAsync(SpoolRow row) =>
        row is { IsParked: false, Remote: { HasFailed: false, Clearance.Route: var route } }
        && route.Kind is RouteKind.RelayHost or RouteKind.ForwardToRelayHost or RouteKind.Archive
        && await directory.FindOwnerAsync(row.Envelope.Recipient, CancellationToken.None) is { } user
        && IsAddressOf(user, row.Envelope.Recipient) && !user.Allows(MailboxAction.Relay)
        && (route.Kind != RouteKind.Archive || await IsArchiveHereAsync(route.Tenant, user)) ? user : null;

    /// <summary>The archive's mailbox in a remote domain is no longer read.</summary>
    private async ValueTask<bool> IsArchiveHereAsync(TenantId tenant, AccountRecord user) =>
        tenant == user.Tenant && await directory.IsLocalAsync(user.DomainName, tenant, CancellationToken.None);

    /// <summary>The copy names the user, because the relay host would expand an alias for a second time.</summary>
    private SpoolRow Relayed(SpoolRow row, AccountRecord user)
    {
        var (envelope, origin) = (row.Envelope, row.Envelope.Origin ?? MailOrigin.Unchecked);
        var isDirect = IsAddressOf(user, envelope.Recipient);
        var target = new RemoteTarget(
            isDirect ? envelope.Recipient : envelope.AliasTarget ?? user.Address,
            new(DomainName.ToAscii(user.DomainName), origin.Tenant == default ? user.Tenant : origin.Tenant),
            isDirect ? null : envelope.Recipient)
        {
            Route = new(RouteKind.RelayHost),
        };
        return Renewed(row) with
        {
            Envelope = envelope with { Recipient = target.Address, Origin = origin, AliasTarget = null },
            Remote = RemoteCopy.For(
                origin, target,
                row.Traits.HasFlag(MessageTraits.RequiresTls) ? SpoolMarks.RequiresTls : SpoolMarks.None),

            // The relay host may have passed the message here through the same alias.
            Traits = (row.Traits & ~WaitingForwards.Awaited) | MessageTraits.LoopChecked,
        };
    }

    private SpoolRow Renewed(SpoolRow row) => row with
    {
        Id = store.NextId(), Mailbox = default, Remote = null, Attempts = 0, NextAttempt = DateTimeOffset.UnixEpoch,
        LastError = null, Traits = row.Traits & ~MessageTraits.LoopChecked,
    };

    /// <returns>False if the store has refused the commit.</returns>
    public async Task<bool> ReplaceAsync(
        SpoolRow row, SpoolPlan plan, ShardEpoch guard, Action<ImmutableArray<SpoolRow>> committed,
        string reason = "the user is at the relay host")
    {
        if (!await CommitAsync([.. plan.Operations, new StoreOperation.TakeSpooled(row.Id)], guard))
        {
            return false;
        }

        SpoolSender.Trace(trace, row, TraceKind.Waiting, $"routed again: {reason}");
        committed(plan.Rows);
        return true;
    }

    private async Task<bool> CommitAsync(StoreOperation[] operations, ShardEpoch guard)
    {
        var unit = new CommitUnit(1);
        if (guard.Epoch != 0)
        {
            unit.Guard(guard);
        }

        unit.Contribute(committer, null, operations);
        return await unit.Completion switch
        {
            CommitOutcome.Committed => true,
            CommitOutcome.Refused => false,
            var outcome => throw new StoreUnavailableException($"The store is not accepting writes: {outcome}."),
        };
    }
}
