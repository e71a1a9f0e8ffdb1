using System.Collections.Immutable;
using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Actors.Delivery;

/// <summary>The copies that accepting a message makes, and what follows its commit.</summary>
/// <param name="Mailboxes">The mailboxes that get a copy, in ascending order.</param>
internal readonly record struct MailPlan(AcceptedMessage Message, ImmutableArray<MailboxId> Mailboxes)
{
    /// <summary>The copies with their folders and delivery fields. Null if the message needs the spool.</summary>
    public DirectMessage? Direct { get; init; }

    /// <summary>Null if no Sieve script has run.</summary>
    public FilterDecision? Filtered { get; init; }

    public ArchivePlan? Archive { get; init; }

    /// <summary>A mailbox takes no deliveries now, so the reply does not wait for them.</summary>
    public bool IsHeld { get; init; }
}

/// <summary>The writes that queue mail. They can join the commit of their cause, such as a failed delivery.</summary>
/// <param name="Rows">The recipients' rows, which must be announced to their owning nodes after the commit.</param>
internal sealed record SpoolPlan(ImmutableArray<StoreOperation> Bodies, ImmutableArray<SpoolRow> Rows)
{
    public static readonly SpoolPlan None = new([], []);

    /// <summary>The counts against limits. The store refuses the whole commit if one does not fit.</summary>
    public ImmutableArray<StoreOperation> Charges { get; init; } = [];

    /// <summary>The other writes: the rows of junk, sent and archive copies, and webhook events.</summary>
    public ImmutableArray<StoreOperation> Extra { get; init; } = [];

    public ImmutableArray<StoreOperation> Operations =>
        [.. Bodies, .. Charges, .. Rows.Select(static row => new StoreOperation.InsertSpool(row)), .. Extra];
}
