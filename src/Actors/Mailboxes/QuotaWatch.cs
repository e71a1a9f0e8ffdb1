using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Translations;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Actors.Mailboxes;

/// <summary>The dependencies for sending quota warnings. There is one instance per node.</summary>
public sealed record QuotaNotices(MailboxQuotas Quotas, IBodyStore Bodies, QuotaMetrics Metrics)
{
    internal SystemMail Mail { get; init; } = SystemMail.Plain;
}

/// <summary>
/// Decides whether a loaded mailbox is due a quota warning. The "warned" mark is also kept in the store. It is set by
/// the write batch that adds the warning and cleared by the removal that frees enough space. There is therefore one
/// warning each time the threshold is crossed, even after a crash.
/// </summary>
/// <param name="quota">The quota loaded with the mailbox, or null if there is none.</param>
internal sealed class QuotaWatch(MailboxId mailbox, QuotaNotices? notices, MailboxQuota? quota, bool isMarked)
{
    private static readonly TimeSpan s_refreshInterval = TimeSpan.FromMinutes(5);

    private DateTimeOffset? _refreshed;
    private long _version = notices?.Quotas.Version ?? 0;
    private Task<MailboxQuota?>? _reading;

    /// <summary>True if the warning has been delivered or is waiting to be committed.</summary>
    public bool IsMarked { get; set; } = isMarked;

    /// <summary>The committed size of the calendars and address books, which counts towards the quota.</summary>
    public long CollectionOctets { get; set; }

    /// <summary>The size below which a removal clears the mark, or null if the mark is not set.</summary>
    public long? RearmBelow => IsMarked ? quota?.Limits.WarningOctets ?? long.MaxValue : null;

    /// <summary>
    /// Reloads the quota from the cache. If limits have changed and another node has checked the message, the cache is
    /// empty. The quota is then read while the message is committed.
    /// </summary>
    public void Refresh()
    {
        if (notices is not { Quotas: var quotas })
        {
            return;
        }

        var version = quotas.Version;
        if (quotas.Held(mailbox) is { } held)
        {
            quota = held;
            _reading = null;
        }
        else if (version != _version || _reading is { Exception: not null })
        {
            _reading = quotas.FindAsync(mailbox, CancellationToken.None).AsTask();
        }

        _version = version;
    }

    /// <summary>Keeps the quota current in a mailbox that stays loaded but gets no deliveries.</summary>
    public void RefreshIfOld(DateTimeOffset now)
    {
        _refreshed ??= now;
        if (now - _refreshed.Value > s_refreshInterval)
        {
            _refreshed = now;
            Refresh();
        }
    }

    /// <summary>Returns whether the mailbox is marked as warned but is now below the warning threshold.</summary>
    public bool IsStale(long octets) => octets < RearmBelow;

    public bool IsDue(long octets)
    {
        if (_reading is { IsCompletedSuccessfully: true })
        {
            quota = notices!.Quotas.Held(mailbox) ?? quota;
            _reading = null;
        }

        return !IsMarked && octets >= quota?.Limits.WarningOctets
            && MailboxRules.Allows(MailboxAction.WarnOfQuota, quota.Move);
    }

    /// <summary>Composes the quota warning; call it only when <see cref="IsDue"/> is true.</summary>
    public (BodyId Body, byte[] Octets, MessageTraits Traits) Write(long used, DateTimeOffset now)
    {
        var body = notices!.Bodies.NextId();
        var notice = QuotaNotice.Write(
            notices.Mail, quota!.Language, quota.Address, body, used, quota.Limits.Storage.Value!.Value, now);
        return (body, notice, Ascii.IsValid(quota.Address) ? MessageTraits.None : MessageTraits.Utf8Header);
    }

    /// <summary>Returns the event that goes with the warning.</summary>
    public StoreOperation.RecordEvent EventOf(DateTimeOffset now) => new(new(
        EventKinds.QuotaReached, default, now, ("user", quota!.Address), ("warningOctets", quota.Limits.WarningOctets),
        ("limitOctets", quota.Limits.Storage.Value))
    {
        User = new(mailbox.Value),
    });

    /// <summary>Counts a committed warning in the metrics.</summary>
    public void Noticed() => notices!.Metrics.Noticed();
}
