using MailCluster.Actors.Delivery;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Sieve;
using MailCluster.Shared.Tracing;

namespace MailCluster.Actors.Sieve;

/// <summary>Everything that the scripts do with one spool row. It is committed with the removal of that row.</summary>
internal sealed class FilterPlan(SpoolRow row, FilteredMailbox mailbox, FilteredMessage message, DateTimeOffset now)
{
    public SpoolRow Row => row;

    public FilteredMailbox Mailbox => mailbox;

    public FilteredMessage Message => message;

    public DateTimeOffset Now => now;

    public FilterReport Report { get; } = new();

    public List<FiledCopy> Copies { get; } = [];

    /// <summary>The bodies of edited copies and of generated mail.</summary>
    public List<StoreOperation> Bodies { get; } = [];

    /// <summary>The bodies whose chunks have to be discarded if the plan is not committed.</summary>
    public List<BodyStaging> Staged { get; } = [];

    /// <summary>The edited bodies by their header, with and without our Delivered-To field.</summary>
    public Dictionary<(SieveHeader Header, bool IsRedirected), MailboxCommand.Deliver> Edited { get; } = [];

    /// <summary>The new spool rows: redirected copies, replies, notifications and bounces.</summary>
    public List<SpoolRow> Rows { get; } = [];

    /// <summary>The bounce of "reject". Unlike <see cref="Rows"/>, it does not count as the user's mail.</summary>
    public List<SpoolRow> BounceRows { get; } = [];

    public List<DuplicateMark> Marks { get; } = [];

    /// <summary>Set if an action that replaces the implicit keep was not carried out.</summary>
    public bool MustKeep { get; set; }

    /// <summary>With <see cref="MustKeep"/>: the message goes to the junk folder, although it is not junk.</summary>
    public bool IsUnwanted { get; set; }

    public bool IsRejected => Report.Effects.Contains(SieveEffect.Rejected);

    public TraceKind Kind => IsRejected ? TraceKind.Returned
        : Copies.Count == 0 && !Report.Effects.Contains(SieveEffect.Redirected) ? TraceKind.Removed
        : TraceKind.Delivered;
}
