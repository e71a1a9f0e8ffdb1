using MailCluster.Shared;

namespace MailCluster.Simulation;

/// <summary>A client's request to move one message to another mailbox.</summary>
internal sealed record Move(BodyId Body, MailboxId Source, MessageNumber Number, MailboxId Target)
{
    public bool IsCopied { get; set; }
}

/// <summary>Checks at every commit that a move never leaves zero copies, and adds at most one.</summary>
/// <param name="isRecipient">Whether a body was sent to a mailbox.</param>
internal sealed class MoveLedger(Func<BodyId, MailboxId, bool> isRecipient)
{
    private readonly Dictionary<(BodyId, MailboxId), Move> _byTarget = [];
    private readonly Dictionary<(MailboxId, MessageNumber), Move> _byOriginal = [];

    /// <summary>Returns null if the commits of this move could not be told from others.</summary>
    public Move? TryBegin(BodyId body, MailboxId source, MessageNumber number, MailboxId target) =>
        isRecipient(body, target) || _byTarget.ContainsKey((body, target)) || _byOriginal.ContainsKey((source, number))
            ? null : _byTarget[(body, target)] = _byOriginal[(source, number)] = new(body, source, number, target);

    /// <summary>Returns whether a committed message is the copy of a move.</summary>
    public bool Inserted(BodyId body, MailboxId mailbox)
    {
        if (!_byTarget.TryGetValue((body, mailbox), out var move))
        {
            return false;
        }

        move.IsCopied = !move.IsCopied ? true : throw new InvariantBrokenException("I2", $"{move} made two copies.");
        return true;
    }

    /// <summary>Returns whether a removed message is the original of a move.</summary>
    public bool Removed(MailboxId mailbox, MessageNumber number) =>
        _byOriginal.TryGetValue((mailbox, number), out var move)
        && (move.IsCopied ? true : throw new InvariantBrokenException("I1", $"{move} has left no copy."));
}
