using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Actors.Mailboxes.Folders;

/// <summary>
/// Reports that anything in a mailbox may have changed, on whichever node. Every open folder is notified of the changes
/// of its whole mailbox, so this opens folder 0, which does not exist and is never read.
/// </summary>
internal sealed class MailboxWatch : IDisposable
{
    private readonly OpenFolders _folders;
    private readonly OpenFolder _open;
    private readonly Action _wake;

    /// <param name="wake">Is called on any thread, and must return at once.</param>
    public MailboxWatch(OpenFolders folders, MailboxId mailbox, Action wake)
    {
        (_folders, _open, _wake) = (folders, folders.Open(mailbox, default), wake);
        _open.Changed += wake;
    }

    /// <summary>Wakes the watches after a change that did not pass the mailbox's actor. It never fails.</summary>
    public static async ValueTask WakeAllAsync(OpenFolders folders, MailboxId mailbox)
    {
        try
        {
            await folders.ChangeAsync(mailbox, new MailboxChange.Batch([], null), []);
        }
        catch (Exception e) when (e is AskFailedException or StoreUnavailableException)
        {
            // The watches find the change together with the next one.
        }
    }

    public void Dispose()
    {
        _open.Changed -= _wake;
        _folders.Close(_open);
    }
}
