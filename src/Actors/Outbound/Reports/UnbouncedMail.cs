using MailCluster.Actors.Accounts;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Sending;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Shared;
using MailCluster.Shared.Diagnosis.MessageTrace;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Tracing;

namespace MailCluster.Actors.Outbound.Reports;

/// <summary>Puts a copy for a remote recipient into its tenant's quarantine.</summary>
internal interface IRemoteQuarantine
{
    /// <summary>Writes the entry, which is shown once the returned row is committed.</summary>
    /// <returns>Null if the domain's tenant has no quarantine, or that is full.</returns>
    ValueTask<SpoolRow?> PrepareAsync(SpoolRow row, DomainRecord domain, string reason);
}

/// <summary>
/// Keeps incoming mail that was to be passed on, and can be neither delivered nor bounced (invariant I13). It is kept
/// as junk, which is never forwarded, redirected or answered.
/// </summary>
/// <param name="quarantine">Is called for the first such copy, because the quarantine depends on the spool.</param>
internal sealed class UnbouncedMail(
    AccountDirectory directory, MailboxOwners owners, ISpoolStore spool, Func<IRemoteQuarantine> quarantine,
    OpenFolders folders, MailTrace trace, TimeProvider time)
{
    /// <summary>The last error of a copy that is kept in the queue.</summary>
    public const string Held = $"held: {Reason}";

    private const string Reason = "it could be neither delivered nor bounced";

    /// <summary>Returns the rows that keep the copies, to be committed with the removal of the failed ones.</summary>
    /// <param name="bounce">The bounce that was written for the copies.</param>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public ValueTask<List<SpoolRow>> KeepAsync(List<ReportedCopy> failed, SpoolPlan bounce) =>
        KeepAllAsync(failed.Where(copy => MustBeKept(copy, bounce)).Select(static copy => copy.Row));

    /// <param name="copies">Remote rows of one message, each with a clearance.</param>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<List<SpoolRow>> KeepAllAsync(IEnumerable<SpoolRow> copies)
    {
        List<SpoolRow> kept = [];
        HashSet<AccountId> served = [];
        foreach (var row in copies)
        {
            var route = row.Remote!.Clearance!.Route;
            var isHeld = route is { User.Value: 0, Kind: not (RouteKind.Direct or RouteKind.Return) };
            foreach (var id in route.UsersWithoutCopy.Where(served.Add))
            {
                if (await owners.FindAsync(id.Mailbox) is { } user)
                {
                    // A user who only forwards may have no Junk folder yet. If this fails, the inbox takes the copy.
                    await new FolderSetup(folders).ApplyAsync(id.Mailbox, FolderPlan.ForJunk, CancellationToken.None);

                    // The address that led to the first user may be unknown to the others.
                    var recipient = id == route.User ? row.Remote!.ForwardedBy : null;
                    kept.Add(ForMailbox(AsJunk(row), user, recipient ?? user.Address));
                }
                else
                {
                    isHeld = true;
                }
            }

            if (isHeld)
            {
                kept.Add(await HoldAsync(AsJunk(row)));
            }
        }

        return kept;
    }

    public void Committed(List<SpoolRow> kept)
    {
        foreach (var row in kept)
        {
            var detail = row.Remote switch
            {
                null => $"kept in the mailbox: {Reason}",
                { IsQuarantined: true } => DeliveryOutcomes.Quarantined + Reason,
                _ => row.LastError!,
            };
            SpoolSender.Trace(trace, row, TraceKind.Waiting, detail);
        }
    }

    private static bool MustBeKept(ReportedCopy copy, SpoolPlan bounce)
    {
        if (copy.Row is { IsArchiveCopy: true, Remote.Clearance: not null })
        {
            return true;
        }

        // A sender who has asked for no bounce (NOTIFY=NEVER) has accepted that the message may be lost.
        if (copy.Row.Remote!.Clearance is null || !copy.DsnOptions.WantsFailure)
        {
            return false;
        }

        // The limit or suspension that has stopped the copy until it expired will stop a remote bounce too.
        var isStopped = copy.Reply.Code == 0
            && copy.Reply.Text is ForwardingBudgets.Reached or SenderStatusCheck.SuspendedText
                or SenderStatusCheck.SwitchedOffText;
        return bounce.Rows.IsEmpty || (isStopped && bounce.Rows.All(static row => row.Remote is not null));
    }

    private static SpoolRow ForMailbox(SpoolRow row, AccountRecord user, string recipient) => row with
    {
        Mailbox = user.Id.Mailbox,
        Envelope = row.Envelope with
        {
            Recipient = recipient,

            // A script may discard an alias's mail, so it must also run for the user's own address if that was named.
            Others = MailPlanner.OthersOf(
                (row.Envelope.Others ?? []).Where(other => other.Address == user.Address).Prepend(new(recipient))),
        },
        Traits = row.Traits & ~MessageTraits.LoopChecked,
        NextAttempt = DateTimeOffset.UnixEpoch,
        LastError = null,
        Remote = null,
    };

    private SpoolRow AsJunk(SpoolRow row) => row with
    {
        Id = spool.NextId(), Queued = time.GetUtcNow(), Attempts = 0, Traits = row.Traits | MessageTraits.Junk,
    };

    private async ValueTask<SpoolRow> HoldAsync(SpoolRow row)
    {
        var remote = row.Remote!;
        var marks = (remote.Marks & (SpoolMarks.RequiresTls | SpoolMarks.Relayed)) | SpoolMarks.HeldByOperator;
        var held = row with { NextAttempt = null, LastError = Held, Remote = remote with { Marks = marks } };
        var address = remote.ForwardedBy ?? row.Envelope.Recipient;
        var domain = await directory.FindHostedAsync(address[(address.LastIndexOf('@') + 1)..], CancellationToken.None);
        if (domain is null)
        {
            return held;
        }

        var quarantined = await quarantine().PrepareAsync(held, domain, Reason);
        return quarantined ?? held;
    }
}
