using System.Collections.Immutable;

namespace MailCluster.Shared.Mailboxes.Folders;

/// <summary>
/// Plans how the imported messages of a folder get the UIDs that they have on the old server. Message numbers must rise
/// with UIDs, so messages that are out of order first go to the end of the folder, with this server's own mail last.
/// </summary>
/// <param name="wanted">The old server's UID for each message that has another one here.</param>
internal sealed class UidOrder(IReadOnlyDictionary<MessageNumber, Uid> wanted)
{
    /// <summary>Returns the messages that must go to the end, in their final order.</summary>
    public ImmutableArray<FolderMessage> OutOfOrder(FolderView view)
    {
        FolderMessage[] sorted = [.. view.Messages().OrderBy(message => Target(message).Value)];
        var inOrder = 0;
        while (inOrder < sorted.Length && Target(sorted[inOrder]).Value <= sorted[inOrder].Uid.Value
            && (inOrder == 0 || sorted[inOrder - 1].Uid.Value < sorted[inOrder].Uid.Value))
        {
            inOrder++;
        }

        return [.. sorted[inOrder..]];
    }

    /// <summary>
    /// Returns the plan for the folder after these messages went to its end, where they got new numbers. They are
    /// recognized by their bodies; a body that is there twice is left out.
    /// </summary>
    public UidOrder After(ImmutableArray<FolderMessage> moved, FolderView before, FolderView after)
    {
        var targets = moved.Where(message => Target(message).Value < ForeignUid.OwnFrom)
            .ToLookup(static message => message.Body, Target);
        var renumbered = wanted.ToDictionary();
        foreach (var message in after.Messages().Skip(after.FirstFrom(before.UidNext)))
        {
            if (targets[message.Body].ToArray() is [var target])
            {
                renumbered[message.Number] = target;
            }
        }

        return new(renumbered);
    }

    /// <summary>
    /// Returns the UIDs to lower, from the front of the folder. Every prefix of the result keeps the folder's order.
    /// </summary>
    public ImmutableArray<(MessageNumber Number, Uid Uid)> Lowered(FolderView view)
    {
        var lowered = ImmutableArray.CreateBuilder<(MessageNumber, Uid)>();
        var last = 0u;
        foreach (var message in view.Messages())
        {
            var target = Target(message);
            var isLowered = target.Value > last && target.Value < message.Uid.Value;
            if (isLowered)
            {
                lowered.Add((message.Number, target));
            }

            last = isLowered ? target.Value : message.Uid.Value;
        }

        return lowered.ToImmutable();
    }

    private Uid Target(FolderMessage message) => wanted.GetValueOrDefault(message.Number, message.Uid);
}
