using MailCluster.Actors;
using MailCluster.Actors.Mailboxes.Access;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Testing.Cluster;

namespace MailCluster.Simulation;

/// <summary>Simulates IMAP clients on any node that move a message from one user's INBOX to another's.</summary>
internal sealed class MovingClients(World world)
{
    public async Task WorkAsync(Chance chance)
    {
        while (!world.IsOver)
        {
            await world.WaitAsync(chance.Milliseconds(0, 300));
            var (source, target) = (chance.Of(world.Mailboxes), chance.Of(world.Mailboxes));
            if (world.AnyNode(chance) is { Process.IsPaused: false, IsLeaving: false, Parts: { } parts } node
                && world.Database.Rows.Inbox(source) is { Count: > 0 } view
                && view[chance.Below(view.Count)] is var message
                && world.Mail.Moves.TryBegin(message.Body, source, message.Number, target) is { } move)
            {
                parts.Commands++;
                await MoveAsync(node.Process, parts.Folders, move, message);
                parts.Commands--;
            }
        }
    }

    private async Task MoveAsync(SimulatedProcess process, OpenFolders folders, Move move, FolderMessage message)
    {
        var put = new MailboxChange.Put(
            FolderId.Inbox, [new(message.Body, message.Octets, message.WireOctets, default, 0, default, [])],
            FolderId.Inbox, [message.Number]);
        try
        {
            if (world.Planted == Planted.MoveRemovesFirst)
            {
                var remove = MailboxChange.Remove.Of(FolderId.Inbox, [message]);
                await process.CallAsync(() => folders.ChangeAsync(move.Source, remove, []).AsTask());
            }

            var changed = await process.CallAsync(
                () => MoveBetweenMailboxes.RunAsync(folders, move.Source, move.Target, put).AsTask());
            world.Count(changed.Outcome == ChangeOutcome.Done ? "moves" : "failed moves");
            if (changed.Outcome == ChangeOutcome.Done
                && (!move.IsCopied || world.Database.Rows.Inbox(move.Source).Find(message.Number) is not null))
            {
                throw new InvariantBrokenException("I11", $"{move} was acknowledged before its commits.");
            }
        }
        catch (Exception failure) when (
            failure is StoreUnavailableException or AskFailedException or ProcessEndedException)
        {
            world.Count("failed moves");
        }
    }
}
