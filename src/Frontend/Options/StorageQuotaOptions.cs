using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Frontend.Options;

/// <summary>The SMTP reply for a full mailbox.</summary>
public enum OverQuotaReply
{
    /// <summary>452 4.2.2: the sending server retries.</summary>
    Temporary,

    /// <summary>552 5.2.2: the sending server bounces the message.</summary>
    Permanent,
}

/// <summary>The default mailbox limits. A tenant, domain or mailbox can override them.</summary>
/// <param name="Removed">How long removed messages and users can be restored.</param>
public sealed record StorageQuotaOptions(
    MailboxLimits Preset, OverQuotaReply OverQuotaReply, TimeSpan RetentionSweepInterval, RemovedKeeping Removed)
{
    /// <summary>
    /// Removed mail must not outlive the marks that record which messages were already restored
    /// (SqliteStoreOptions.ImportMarksFor).
    /// </summary>
    private static readonly TimeSpan KeptMax = TimeSpan.FromDays(90);

    internal static StorageQuotaOptions Read(OptionReader reader) => new(
        new(
            reader.SizeLimit("StorageOctets", null, 0, MailboxLimits.StorageOctetsMax,
                "The default storage quota of a mailbox. Mail for a full mailbox is rejected at RCPT, but mail that "
                + "was already accepted is still delivered. null means no limit. Use `mailcluster quota set` to "
                + "override it for a tenant, a domain or a mailbox.")
                ?? MailboxLimits.None,
            reader.Limit("WarningPercent", 90, 1, 100,
                "The user gets a warning message when the mailbox reaches this percentage of its quota. The warning is "
                + "not repeated until usage has fallen below the threshold. null disables warnings.")
                ?? MailboxLimits.None,
            reader.Limit("RetentionDays", null, 1, MailboxLimits.RetentionDaysMax,
                "The default retention period. Messages in INBOX are removed this many days after they arrived. null "
                + "keeps them forever. Use `mailcluster quota set --retention` to override it.")
                ?? MailboxLimits.None),
        reader.Choice("OverQuotaReply", OverQuotaReply.Temporary,
            "The reply for a full mailbox. Temporary is 452 4.2.2, so the sending server retries while the user frees "
            + "space. Permanent is 552 5.2.2, so the sender finds out at once. A message that is larger than the whole "
            + "quota always gets 552 5.2.2 (RFC 1870 §6.4)."),
        reader.Duration("RetentionSweepInterval", TimeSpan.FromHours(1), TimeSpan.FromSeconds(1), TimeSpan.FromDays(7),
            "How often the node looks for messages that are past their retention period. Retention is measured in "
            + "days, so once an hour is enough."),
        new(
            reader.Duration("KeepRemovedMessages", TimeSpan.FromDays(1), TimeSpan.Zero, KeptMax,
                "How long a message can be restored with `mailcluster mailbox restore` after a client or the retention "
                + "policy has removed it. Removed messages use disk space but do not count toward quotas. The first "
                + "day needs no extra space, because message bodies are kept that long anyway. 0 disables restoring."),
            reader.Duration("KeepRemovedUsers", TimeSpan.FromDays(14), TimeSpan.Zero, KeptMax,
                "How long a removed user can be restored, with password and mailbox, by `mailcluster user restore`. "
                + "The default allows for a mistake that is noticed only after a vacation. With 0, the user and "
                + "mailbox are deleted at once."),
            reader.Size("KeepRemovedOctets", 1024 * 1024 * 1024, 0, long.MaxValue,
                "The maximum total size of the removed messages that are kept for each mailbox; the latest are kept. "
                + "This stops a user who keeps adding and removing mail from filling the disk.")));
}
