using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Admin.Migration.OldMail;
using MailCluster.Import.Imap;
using MailCluster.Shared;
using MailKit;

namespace MailCluster.Import.OldMail;

/// <summary>The folders of an old account, as a test and a turn see them.</summary>
internal sealed class OldMailbox(ImapAccount account, IReadOnlyList<SourceFolder> folders)
{
    /// <summary>Each message of a Gmail account is in exactly one of these folders.</summary>
    private const FolderAttributes GmailStores = FolderAttributes.All | FolderAttributes.Trash | FolderAttributes.Junk;

    public ImapAccount Account => account;

    public IReadOnlyList<SourceFolder> Folders => folders;

    public IEnumerable<ImapFolderSource> Sources =>
        folders.Select(static folder => folder.Messages).OfType<ImapFolderSource>();

    public bool HidesAllMail =>
        account.IsGmail && !Sources.Any(static source => source.Attributes.HasFlag(FolderAttributes.All));

    /// <summary>The folders whose messages add up to those of the account.</summary>
    public IEnumerable<ImapFolderSource> Counted => !account.IsGmail || HidesAllMail
        ? Sources : Sources.Where(static source => (source.Attributes & GmailStores) != 0);

    /// <summary>Logs in and lists the folders.</summary>
    /// <exception cref="OldMailFault">The old server's name leads to the mailbox itself by now.</exception>
    public static async Task<OldMailbox> OpenAsync(
        ImapAccount account, OpenFolders here, MailboxId mailbox, CancellationToken cancel)
    {
        var before = await FindInboxAsync(here, mailbox, cancel);
        var old = new OldMailbox(account, await account.ListForWindowsAsync(cancel));
        var (uidValidity, uidNext) = await account.ReadAsync(
            old.Sources.First().Path, static inbox => Task.FromResult((inbox.UidValidity, inbox.UidNext?.Id)), cancel);
        var after = await FindInboxAsync(here, mailbox, cancel);

        // Servers take the UIDVALIDITY from the clock, so it alone can be equal by chance.
        if (uidValidity == after.UidValidity && uidNext >= before.UidNext && uidNext <= after.UidNext)
        {
            throw new OldMailFault(OldMailProblem.SameMailbox);
        }

        return old;
    }

    private static async Task<(uint UidValidity, uint UidNext)> FindInboxAsync(
        OpenFolders here, MailboxId mailbox, CancellationToken cancel)
    {
        var all = await here.ListAsync(mailbox, withCounts: false, cancel)
            ?? throw new OldMailFault(OldMailProblem.AccountClosed);
        var inbox = all.Folders.First(static row => row.Id == FolderId.Inbox);
        return (inbox.UidValidity.Value, inbox.UidNext.Value);
    }
}
