using MailCluster.Actors.Delivery;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Sieve;

namespace MailCluster.Actors.Sieve;

/// <summary>Everything that the scripts do with one spool row. It is committed with the removal of that row.</summary>
internal sealed class FilterPlan(SpoolRow row, FilteredMailbox mailbox, FilteredMessage message, DateTimeOffset now)
{
    /// <summary>The envelope recipient whose actions are being planned.</summary>
    public PlannedRecipient Current { get; set; } = new(row);

    public SpoolRow Row => Current.Row;

    public FilteredMailbox Mailbox => mailbox;

    public FilteredMessage Message => message;

    public DateTimeOffset Now => now;

    /// <summary>One report for each envelope recipient, in their order.</summary>
    public List<FilterReport> Reports { get; } = [];

    public FilterReport Report => Current.Report;

    public List<FiledCopy> Copies { get; } = [];

    /// <summary>The bodies of edited copies and of generated mail.</summary>
    public List<StoreOperation> Bodies { get; } = [];

    /// <summary>The bodies whose chunks have to be discarded if the plan is not committed.</summary>
    public List<BodyStaging> Staged { get; } = [];

    /// <summary>The edited bodies by their header and the fields that were added to it.</summary>
    public Dictionary<(SieveHeader? Header, string Fields), MailboxCommand.Deliver> Edited { get; } = [];

    /// <summary>The new spool rows: redirected copies, replies, notifications and bounces.</summary>
    public List<SpoolRow> Rows { get; } = [];

    /// <summary>The rows of the bounce for "reject".</summary>
    public List<SpoolRow> BounceRows { get; } = [];

    public List<DuplicateMark> Marks { get; } = [];
}

/// <param name="row">The spool row as this envelope recipient would have it alone.</param>
internal sealed class PlannedRecipient(SpoolRow row)
{
    public SpoolRow Row => row;

    public FilterReport Report { get; } = new();

    /// <summary>Set if an action that replaces the implicit keep was not carried out.</summary>
    public bool MustKeep { get; set; }

    /// <summary>With <see cref="MustKeep"/>: the message goes to the junk folder, although it is not junk.</summary>
    public bool IsUnwanted { get; set; }
}
