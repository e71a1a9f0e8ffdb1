using System.Collections.Immutable;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Messages;
using MailCluster.Shared.Diagnosis.MessageTrace;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Tracing;
using MailCluster.Storage.Stores.Filters;

namespace MailCluster.Intake.JunkControl;

/// <summary>
/// Commits a message whose copies <see cref="JunkSorter"/> has sorted. If they are not all treated alike, the junk
/// becomes spool rows in the commit that accepts the other copies.
/// </summary>
internal sealed class SortedDelivery(
    MessageAcceptor acceptor, Spool spool, QuarantineRows quarantine, OpenFolders folders, MailTrace trace,
    ILogger<SortedDelivery> log)
{
    private readonly FolderSetup _setup = new(folders);

    /// <param name="sorted">Null if an inspector has marked the whole message as junk.</param>
    /// <param name="junkReason">Why that inspector has done so, for the trace.</param>
    public async ValueTask<AcceptVerdict> AcceptAsync(
        AcceptedMessage message, JunkSorting? sorted, string? junkReason, TimeSpan delay, CancellationToken stopWaiting)
    {
        if (sorted is null)
        {
            Trace(message, message.Envelope.Recipients.Select(to => new SortedCopies(to, IsJunk: true, junkReason)));
            return await CommitAsync(message);
        }

        Trace(message, sorted.Copies);
        var wanted = sorted.Copies.Where(static copies => !copies.IsJunk).ToList();
        var isTreatedAlike = wanted.Count == sorted.Copies.Length
            || sorted.Copies.All(static copies => copies is { IsJunk: true, Quarantine: null });
        if (isTreatedAlike)
        {
            return await CommitAsync(Part(message, message.Envelope.Recipients, isJunk: wanted.Count == 0));
        }

        try
        {
            var main = Part(message, [.. wanted.Select(static copies => copies.Recipient)], isJunk: wanted.Count == 0);
            return await AcceptMixedAsync(main, sorted, CommitAsync);
        }
        catch (StoreUnavailableException e)
        {
            MessagesLog.StoreUnavailable(log, e.Message);
            return AcceptVerdict.Unavailable;
        }

        async ValueTask<AcceptVerdict> CommitAsync(AcceptedMessage part)
        {
            var isJunk = (part.Traits & MessageTraits.Junk) != 0;
            var verdict = AcceptVerdict.Unavailable;
            if (!isJunk || await PrepareJunkFoldersAsync(part))
            {
                verdict = await acceptor.AcceptAsync(part, delay, stopWaiting);
            }

            message.Refusal = part.Refusal;
            return verdict;
        }
    }

    private static AcceptedMessage Part(AcceptedMessage message, ImmutableArray<SmtpRecipient> to, bool isJunk) =>
        message with
        {
            Envelope = message.Envelope with { Recipients = to },
            Traits = isJunk ? message.Traits | MessageTraits.Junk : message.Traits & ~MessageTraits.Junk,
        };

    /// <summary>
    /// Returns the junk in parts that share no mailbox or remote address, because each of those gets one copy. A
    /// recipient that shares one with a wanted or an earlier recipient joins that part, so it still has an outcome.
    /// </summary>
    private static List<(SortedCopies Copies, AcceptedMessage Junk)> Group(ref AcceptedMessage main, JunkSorting sorted)
    {
        // Part 0 is the wanted mail. The two dictionaries give the part of each mailbox and remote address.
        List<(SortedCopies? Copies, List<SmtpRecipient> To)> parts = [(null, [.. main.Envelope.Recipients])];
        var mailboxes = main.Mailboxes().ToDictionary(static id => id, static _ => 0);
        var remote = main.Envelope.Recipients.SelectMany(static to => to.Elsewhere)
            .Select(static far => far.Address).Distinct().ToDictionary(static address => address, static _ => 0);
        foreach (var copies in sorted.Copies.Where(static copies => copies.IsJunk))
        {
            var to = Part(main, [copies.Recipient], isJunk: true).WithoutUserForwards().Envelope.Recipients[0];
            var local = to.Mailboxes.ToLookup(id => Claim(mailboxes, id, parts.Count));
            var far = to.Elsewhere.ToLookup(target => Claim(remote, target.Address, parts.Count));
            parts.Add((copies, []));
            foreach (var part in local.Select(static each => each.Key).Union(far.Select(static each => each.Key)))
            {
                parts[part].To.Add(to with { Mailboxes = [.. local[part]], Elsewhere = [.. far[part]] });
            }
        }

        var wanted = main with { Envelope = main.Envelope with { Recipients = [.. parts[0].To] } };
        main = wanted;
        return [.. parts.Skip(1).Select(part => (part.Copies!, Part(wanted, [.. part.To], isJunk: true)))];
    }

    /// <summary>Returns the part that has the destination. If none has it yet, the new part gets it.</summary>
    private static int Claim<T>(Dictionary<T, int> partOf, T destination, int newPart)
        where T : notnull
    {
        partOf.TryAdd(destination, newPart);
        return partOf[destination];
    }

    /// <summary>Commits the wanted copies together with spool rows for the junk and the quarantined copies.</summary>
    private async ValueTask<AcceptVerdict> AcceptMixedAsync(
        AcceptedMessage main, JunkSorting sorted, Func<AcceptedMessage, ValueTask<AcceptVerdict>> accept)
    {
        List<SpoolRow> rows = [];
        List<QuarantineEntry> entries = [];
        foreach (var (copies, junk) in Group(ref main, sorted))
        {
            var own = spool.Planner.RowsOf(new(junk, junk.Mailboxes()));
            if (copies.Quarantine is var (domain, keepFor))
            {
                foreach (var row in own)
                {
                    var parked = QuarantineRows.Parked(row, domain.Tenant);
                    var summary = sorted.Summary;
                    entries.Add(new QuarantineEntry(
                        parked, domain.Id, row.Queued + keepFor, summary.Author, summary.Subject, copies.Reason!)
                    {
                        Tenant = domain.Tenant,
                        UserReleases = !copies.NeedsAdministrator,
                    });
                }
            }
            else if (await PrepareJunkFoldersAsync(junk))
            {
                rows.AddRange(own);
            }
            else
            {
                return AcceptVerdict.Unavailable;
            }
        }

        var verdict = AcceptVerdict.Unavailable;
        if (entries.Count == 0)
        {
            await CommitAsync();
        }
        else
        {
            await quarantine.AddAsync(entries, main.Source, CommitAsync);
        }

        if (verdict == AcceptVerdict.Committed)
        {
            spool.Committed([.. rows]);
        }

        return verdict;

        async Task<bool> CommitAsync()
        {
            verdict = await accept(main with { ExtraRows = [.. rows, .. entries.Select(static entry => entry.Row)] });
            return verdict == AcceptVerdict.Committed;
        }
    }

    /// <summary>Runs before the commit, so that the reason precedes the delivery in the trace.</summary>
    private void Trace(AcceptedMessage message, IEnumerable<SortedCopies> sorted)
    {
        foreach (var (to, isJunk, reason) in sorted
            .Where(static copies => copies is { Reason: not null, Quarantine: null }))
        {
            foreach (var mailbox in to.Mailboxes.DefaultIfEmpty())
            {
                trace.Add(new TraceEvent(
                    default, TraceKind.Waiting, message.Body, mailbox, message.Octets, message.Source,
                    TraceHeaders.AddressOf(message.Envelope.From), TraceHeaders.AddressOf(to.Path),
                    Reason: (isJunk ? DeliveryOutcomes.Junk : DeliveryOutcomes.NotJunk) + reason));
            }
        }
    }

    private ValueTask<bool> PrepareJunkFoldersAsync(AcceptedMessage message) =>
        _setup.PrepareForJunkAsync(message.WithoutUserForwards().Mailboxes());
}
