using MailCluster.Actors.Storage;
using MailCluster.Storage.Stores.Outbound;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// Collects a transaction's spool changes and per-sender recipient counts, so that each row is written once. Changes of
/// marks are combined in order, and the recipients of one user are summed over all write batches.
/// </summary>
internal sealed class SpoolBatch(CommitColumns columns)
{
    private readonly HashSet<long> _deferred = [];
    private readonly Dictionary<long, int> _marked = [];
    private readonly Dictionary<long, int> _senders = [];

    public void Clear()
    {
        _deferred.Clear();
        _marked.Clear();
        _senders.Clear();
    }

    public void Insert(SpoolRow row)
    {
        columns.SpoolId.Add(row.Id.Value);
        columns.SpoolMailbox.Add(row.Mailbox.Value);
        columns.SpoolShard.Add(row.Shard);
        columns.SpoolBody.Add(row.Body.Value);
        columns.SpoolOctets.Add(row.Octets);
        columns.SpoolWireOctets.Add(row.WireOctets);
        columns.SpoolSender.Add(row.Envelope.Sender);
        columns.SpoolRecipient.Add(row.Envelope.Recipient);
        columns.SpoolBodyType.Add(SpoolText.BodyType(row.Envelope.Body));
        columns.SpoolUtf8.Add(row.Envelope.SmtpUtf8);
        columns.SpoolUser.Add(row.Envelope.AuthenticatedUser);
        columns.SpoolQueued.Add(row.Queued.ToUnixTimeMilliseconds());
        columns.SpoolAttempts.Add(row.Attempts);
        columns.SpoolNext.Add(SpoolText.Due(row.NextAttempt));
        columns.SpoolError.Add(SpoolText.Storable(row.LastError));
        columns.SpoolTraits.Add((int)row.Traits);
        var dsnOptions = row.Envelope.Wishes;
        columns.SpoolNotify.Add(SpoolText.Notify(dsnOptions.Notify));
        columns.SpoolOriginalRecipient.Add(SpoolText.Storable(dsnOptions.OriginalRecipient));
        columns.SpoolReturn.Add(SpoolText.Return(dsnOptions.Return));
        columns.SpoolEnvelopeId.Add(SpoolText.Storable(dsnOptions.EnvelopeId));
        columns.SpoolDestination.Add(row.Remote?.Queue.Domain);
        columns.SpoolTenant.Add(row.Remote?.Queue.Tenant.Value);
        columns.SpoolMarks.Add((int)(row.Remote?.Marks ?? SpoolMarks.None));
        columns.SpoolForwardedBy.Add(row.Remote?.ForwardedBy);
        columns.SpoolOthers.Add(SpoolText.Others(row.Envelope.Others));
        columns.SpoolOrigin.Add(OriginText.Write(row.Envelope.Origin));
        columns.SpoolRoute.Add(OriginText.Write(row.Remote?.Clearance));
        columns.SpoolAliasTarget.Add(row.Envelope.AliasTarget);
    }

    public string? Defer(StoreOperation.DeferSpooled deferred)
    {
        if (!_deferred.Add(deferred.Id.Value))
        {
            return "a delivery attempt is recorded twice";
        }

        columns.DeferId.Add(deferred.Id.Value);
        columns.DeferAttempts.Add(deferred.Attempts);
        columns.DeferNext.Add(SpoolText.Due(deferred.NextAttempt));
        columns.DeferError.Add(SpoolText.Storable(deferred.LastError));
        return null;
    }

    public string? Mark(StoreOperation.MarkSpooled marked)
    {
        if (_marked.TryGetValue(marked.Id.Value, out var at))
        {
            columns.MarkAdded[at] = (columns.MarkAdded[at] & ~(int)marked.Removed) | (int)marked.Added;
            columns.MarkRemoved[at] |= (int)marked.Removed;
            return null;
        }

        _marked.Add(marked.Id.Value, columns.MarkId.Count);
        columns.MarkId.Add(marked.Id.Value);
        columns.MarkAdded.Add((int)marked.Added);
        columns.MarkRemoved.Add((int)marked.Removed);
        return null;
    }

    /// <summary>
    /// Counts recipients against the sender's limits. Every write batch must fit together with the earlier ones, so the
    /// count allowed before the transaction is the minimum over all write batches.
    /// </summary>
    public string? Count(StoreOperation.CountSent sent)
    {
        var hour = OutboundSql.Hour(sent.Now);
        if (!_senders.TryGetValue(sent.User.Value, out var at))
        {
            at = columns.SentAccount.Count;
            if (at == SentSql.CountersMax)
            {
                return "too many senders are counted in one transaction";
            }

            _senders.Add(sent.User.Value, at);
            columns.SentAccount.Add(sent.User.Value);
            columns.SentHour.Add(hour);
            columns.SentRecipients.Add(0);
            columns.SentHourMax.Add(long.MaxValue);
            columns.SentDayMax.Add(long.MaxValue);
        }
        else if (columns.SentHour[at] != hour)
        {
            return "the recipients of one user are counted for two different hours";
        }

        columns.SentRecipients[at] += sent.Recipients;
        var recipients = columns.SentRecipients[at];
        columns.SentHourMax[at] = Math.Min(columns.SentHourMax[at], Left(sent.PerHour, recipients));
        columns.SentDayMax[at] = Math.Min(columns.SentDayMax[at], Left(sent.PerDay, recipients));
        return null;
    }

    private static long Left(int limit, long recipients) => limit == 0 ? long.MaxValue : limit - recipients;
}
