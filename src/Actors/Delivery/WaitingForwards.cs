using System.Collections.Immutable;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Smtp;

namespace MailCluster.Actors.Delivery;

/// <summary>
/// Lets the forwards of a held mailbox wait with its own copy. They become due when that copy is delivered here. They
/// are dropped when it goes to the relay host, which applies the user's forwarding itself.
/// </summary>
/// <remarks>A waiting row is due at the end of its lifetime, so it does not depend on the other row to end.</remarks>
internal sealed class WaitingForwards(ISpoolStore store, SpoolOptions options, TimeProvider time)
{
    /// <summary>The trait of a row for which others wait. It is not kept after delivery.</summary>
    public const MessageTraits Awaited = (MessageTraits)16384;

    public const string Reason = "the forwarding mailbox is being moved from another server";

    /// <summary>The store lists 1,000 rows of a message. With more copies than this, no forward waits.</summary>
    private const int CopiesMax = 900;

    public static bool IsMarked(SpoolRow row) => IsMark(row.LastError);

    public static bool IsMark(string? error) => error?.StartsWith(Reason, StringComparison.Ordinal) == true;

    public bool IsWaiting(SpoolRow row) => IsMarked(row) && row.NextAttempt > time.GetUtcNow();

    /// <param name="rows">The new rows of one message for one recipient.</param>
    public ImmutableArray<SpoolRow> Defer(ImmutableArray<SpoolRow> rows, RecipientVerdict.Local to) =>
        to.Expansion?.HeldForwarders is { } ways ? Defer(rows, ways) : rows;

    /// <param name="rows">The new rows of one message.</param>
    public ImmutableArray<SpoolRow> Defer(ImmutableArray<SpoolRow> rows, IReadOnlyList<SmtpRecipient> recipients)
    {
        if (recipients.All(static to => to.Expansion?.HeldForwarders is null))
        {
            return rows;
        }

        Dictionary<CopyTarget, MailboxId> ways = [];
        foreach (var (target, forwarder) in recipients.SelectMany(WaysOf))
        {
            ForwardingWays.Add(ways, target, forwarder);
        }

        return Defer(rows, ways);
    }

    /// <summary>Lists the rows that wait for a row.</summary>
    /// <param name="isDeep">Also lists those that wait for these in turn.</param>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<List<SpoolRow>> ListAsync(SpoolRow row, bool isDeep)
    {
        if (!row.Traits.HasFlag(Awaited))
        {
            return [];
        }

        var all = await store.ListOfAsync(row.Body, CancellationToken.None);
        var waiting = all.Where(IsWaiting).ToLookup(static each => each.LastError);
        List<SpoolRow> found = [.. waiting[ReasonOf(row)]];
        for (var index = 0; isDeep && index < found.Count; index++)
        {
            found.AddRange(waiting[ReasonOf(found[index])]);
        }

        return found;
    }

    /// <summary>
    /// A local row keeps its mark, because its user may have left meanwhile. A remote row starts its lifetime again,
    /// or else the first 4yz reply after a long hold would bounce it.
    /// </summary>
    public IEnumerable<StoreOperation> Release(SpoolRow row)
    {
        var mark = row.Remote is null ? row.LastError : null;
        yield return new StoreOperation.DeferSpooled(row.Id, 0, DateTimeOffset.UnixEpoch, mark);
        if (row.Remote is not null)
        {
            yield return new StoreOperation.RestartLifetime(row.Id, time.GetUtcNow());
        }
    }

    private static string ReasonOf(SpoolRow awaited) =>
        FormattableString.Invariant($"{Reason} (queue entry {awaited.Id.Value})");

    private static IEnumerable<KeyValuePair<CopyTarget, MailboxId>> WaysOf(SmtpRecipient to) =>
        to.Expansion?.HeldForwarders ?? to.Mailboxes.Select(static mailbox => new CopyTarget(mailbox))
            .Concat(to.Elsewhere.Select(static far => new CopyTarget(default, far.Address)))
            .Select(static target => KeyValuePair.Create(target, default(MailboxId)));

    private ImmutableArray<SpoolRow> Defer(
        ImmutableArray<SpoolRow> rows, IReadOnlyDictionary<CopyTarget, MailboxId> ways)
    {
        if (rows.Length > CopiesMax)
        {
            return rows;
        }

        var movable = rows.Index().Where(static each => !Rerouting.StaysHere(each.Item)).ToList();
        var copies = movable.Where(static each => each.Item.Remote is null)
            .ToLookup(static each => each.Item.Mailbox, static each => each.Index);
        var result = rows.ToBuilder();
        foreach (var (index, row) in movable.Where(static each => !each.Item.IsParked))
        {
            CopyTarget target = row.Remote is null ? new(row.Mailbox) : new(default, row.Envelope.Recipient);
            var forwarder = ways.GetValueOrDefault(target);

            // A user who keeps no copy has nothing that could be relayed.
            while (forwarder != default && !copies.Contains(forwarder))
            {
                forwarder = ways.GetValueOrDefault(new(forwarder));
            }

            if (forwarder != default)
            {
                var awaited = copies[forwarder].First();
                result[awaited] = result[awaited] with { Traits = result[awaited].Traits | Awaited };
                result[index] = result[index] with
                {
                    NextAttempt = row.Queued + options.Lifetime, LastError = ReasonOf(rows[awaited]),
                };
            }
        }

        return result.ToImmutable();
    }
}
