using System.Collections.Immutable;
using System.Text;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Sieve;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Text;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Sieve;

/// <summary>The decision of the scripts about a message that has just been received.</summary>
internal sealed class FilterDecision
{
    /// <summary>The scripts do more than choose folders and flags, so they run again in the spool.</summary>
    public static readonly FilterDecision ToSpool = new();

    /// <summary>If set, the only recipient's script rejects the message with this reply.</summary>
    public SmtpReply? Refusal { get; init; }

    /// <summary>The mailboxes whose scripts do not simply keep the message.</summary>
    public Dictionary<MailboxId, ImmutableArray<FiledCopy>>? Filings { get; set; }

    public List<(MailboxId Mailbox, FilterReport Report)> Reports { get; } = [];

    public string ReasonFor(MailboxId mailbox) => Reports.Find(each => each.Mailbox == mailbox).Report?.Reason ?? "";
}

/// <summary>
/// Runs the scripts when a message arrives. If they only choose folders and flags, the message takes one commit like
/// any other. Everything else is left to <see cref="SpooledFilters"/> (decision 59).
/// </summary>
internal sealed class DeliveryFilters(
    ScriptCache scripts, ScriptRunner runner, FolderTargets folders, ISieveContent content, MailboxQuotas quotas,
    SieveMetrics metrics, ILogger<DeliveryFilters> log)
{
    /// <summary>With the codes, a line of a reply stays within 512 bytes (RFC 5321 §4.5.3.1.5).</summary>
    private const int ReplyLineLength = 490;

    private const int ReplyLinesMax = 20;

    /// <summary>Bounds the time that the scripts of one message take from a session's thread.</summary>
    private const int MailboxesMax = 20;

    /// <summary>Returns false if no script can apply. It does not allocate.</summary>
    public bool MayFilter(ImmutableArray<MailboxId> mailboxes)
    {
        foreach (var mailbox in mailboxes)
        {
            if (scripts.MayFilter(mailbox))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Returns null if no script applies. After a failure, the decision is to spool the message.</summary>
    public async ValueTask<FilterDecision?> DecideAsync(
        AcceptedMessage accepted, MailboxCommand.Deliver command, ImmutableArray<MailboxId> mailboxes)
    {
        var (envelope, decision, message) = (accepted.Envelope, default(FilterDecision), default(FilteredMessage));
        var isAlone = mailboxes.Length == 1 && envelope.Recipients.Length == 1 && envelope.Refused.IsEmpty;
        try
        {
            await scripts.PrefetchAsync(mailboxes);
            foreach (var id in mailboxes)
            {
                if (await runner.FindAsync(id) is not { } mailbox)
                {
                    continue;
                }

                decision ??= new();
                var recipients = envelope.Recipients.Where(to => to.Mailboxes.Contains(id))
                    .Select(static to => TraceHeaders.AddressOf(to.Path)).Distinct().Take(2).ToList();
                if (decision.Reports.Count == MailboxesMax
                    || (accepted.Chunks > 0 && !FilteredMessage.HasHeader(accepted.Head.Span)))
                {
                    return FilterDecision.ToSpool;
                }

                message ??= FilteredMessage.Of(command, accepted.Head, TraceHeaders.AddressOf(envelope.From), content);
                if (recipients is not [var recipient])
                {
                    // The spool runs the scripts for each of several recipients, and merges the results.
                    return mailboxes.Length == 1 && await RefusalOfAllAsync(envelope, mailbox, message) is { } shared
                        ? new() { Refusal = shared } : FilterDecision.ToSpool;
                }

                var tagged = envelope.Recipients.First(to => to.Mailboxes.Contains(id)).Expansion?.TaggedAddressOf(id);
                var result = await runner.RunAsync(
                    mailbox, message.Under(tagged), recipient, isAlone ? RunEffort.Thorough : RunEffort.Quick);
                if (isAlone && result is { Actions: [SieveAction.Reject reject] } && ReplyOf(reject) is { } refusal)
                {
                    metrics.Count(SieveEffect.Rejected);
                    return new() { Refusal = refusal };
                }

                if (result is null || !await TryFileAsync(id, message, result, decision))
                {
                    return FilterDecision.ToSpool;
                }
            }

            return decision;
        }
        catch (Exception failure)
        {
            if (failure is not StoreUnavailableException)
            {
                SieveLog.Crashed(log, command.Body.Value, failure);
            }

            return FilterDecision.ToSpool;
        }
    }

    /// <summary>Counts the actions after the commit.</summary>
    public void Committed(FilterDecision decision)
    {
        foreach (var (_, report) in decision.Reports)
        {
            metrics.Count(report);
        }
    }

    /// <summary>Returns the reply if the scripts of the only mailbox reject the message for every recipient.</summary>
    private async ValueTask<SmtpReply?> RefusalOfAllAsync(
        SmtpTransaction envelope, FilteredMailbox mailbox, FilteredMessage message)
    {
        if (!envelope.Refused.IsEmpty || envelope.Recipients.Length > MailboxesMax)
        {
            return null;
        }

        SmtpReply? refusal = null;
        foreach (var to in envelope.Recipients)
        {
            var result = await runner.RunAsync(
                mailbox, message.Under(to.Expansion?.TaggedAddressOf(mailbox.Id)), TraceHeaders.AddressOf(to.Path),
                RunEffort.Quick);
            if (!to.Elsewhere.IsEmpty || result is not { Actions: [SieveAction.Reject reject] }
                || ReplyOf(reject) is not { } reply)
            {
                return null;
            }

            refusal ??= reply;
        }

        metrics.Count(SieveEffect.Rejected);
        return refusal;
    }

    /// <summary>Returns null if the reason does not fit into a reply and must not be altered (RFC 5429 §2.2).</summary>
    private static SmtpReply? ReplyOf(SieveAction.Reject reject)
    {
        var isAscii = Ascii.IsValid(reject.Reason);
        string[] lines =
        [
            .. (isAscii ? reject.Reason : "").Split('\n', StringSplitOptions.TrimEntries)
                .SelectMany(static line => line.Chunk(ReplyLineLength)).Take(ReplyLinesMax)
                .Select(static line => UntrustedText.OneAsciiLine(new string(line))),
        ];
        return !isAscii && !reject.IsExtended ? null
            : new(550, "5.7.1", lines.Length > 0 ? lines : [OutgoingActions.DefaultRejection]);
    }

    /// <summary>Adds the result to the decision. Returns false if it needs the spool.</summary>
    private async ValueTask<bool> TryFileAsync(
        MailboxId mailbox, FilteredMessage message, SieveResult result, FilterDecision decision)
    {
        var report = new FilterReport();
        if (result is { Error: null, Actions: [SieveAction.Store { IsKeep: true, Flags: [], Header: null }] })
        {
            report.Add(SieveEffect.Kept);
            decision.Reports.Add((mailbox, report));
            return true;
        }

        if (result.Error is not null || (result.Actions.Length > 1 && !await quotas.HasRoomAsync(
            mailbox, (long)message.Stored.Octets * result.Actions.Length, CancellationToken.None)))
        {
            return false;
        }

        var copies = ImmutableArray<FiledCopy>.Empty;
        foreach (var action in result.Actions)
        {
            if (action is not SieveAction.Store { Header: null } store
                || await folders.FindAsync(mailbox, store, message.IsJunk, mayCreate: false)
                    is not { IsMissing: false, Problem: null } target
                || copies.Any(copy => copy.Folder == target.Id))
            {
                return false;
            }

            copies = copies.Add(FolderTargets.CopyOf(target.Id, store.Flags));
            report.Stored(target.Name, store.IsKeep);
        }

        (decision.Filings ??= [])[mailbox] = copies;
        decision.Reports.Add((mailbox, report));
        return true;
    }
}
