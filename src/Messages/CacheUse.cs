using MailCluster.Actors.ColdMail;
using MailCluster.Shared;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Messages;

/// <summary>Tells which stored caches a command uses, so that they do not expire.</summary>
internal static class CacheUse
{
    /// <summary>Returns null if the folder view alone answers the search.</summary>
    public static CacheKind? Of(SearchKey.And keys)
    {
        if (keys.Depth == SearchDepth.View)
        {
            return null;
        }

        return keys.LooksOnlyAt(MessageHead.HasField) ? CacheKind.Headers : CacheKind.Text;
    }

    /// <summary>
    /// Records the uses of a FETCH, SEARCH, SORT or THREAD. Call it before and after the command, because a long
    /// command may write entries after the expiry has passed them.
    /// </summary>
    /// <param name="mailbox">The owner of the folder, who need not be the user.</param>
    public static void Note(this FolderUses uses, MailboxId mailbox, ImapEffect command)
    {
        if (!uses.IsOn)
        {
            return;
        }

        switch (command)
        {
            case ImapEffect.Fetch fetch:
                NoteFetch(uses, mailbox, fetch);
                break;
            case ImapEffect.Search search:
                NoteSearch(uses, mailbox, search.Keys, search.View, readsHeaders: false);
                break;
            case ImapEffect.Sort sort:
                var readsHeaders = sort.Order.Any(static key => SortColumn.IsInHeader(key.Field));
                NoteSearch(uses, mailbox, sort.Keys, sort.View, readsHeaders);
                break;
            case ImapEffect.Thread thread:
                NoteSearch(uses, mailbox, thread.Keys, thread.View, readsHeaders: true);
                break;
        }
    }

    private static void NoteFetch(FolderUses uses, MailboxId mailbox, ImapEffect.Fetch fetch)
    {
        var needs = new FetchNeeds(fetch.Plan);
        if (needs.NeedsHead || needs.NeedsStructure)
        {
            uses.NoteListed(mailbox, fetch.View.Folder, fetch.Places.Select(index => fetch.View[index]));
        }
    }

    private static void NoteSearch(
        FolderUses uses, MailboxId mailbox, SearchKey.And keys, FolderView view, bool readsHeaders)
    {
        var kind = Of(keys);
        if (kind == CacheKind.Text)
        {
            uses.NoteSearched(mailbox, view.Folder);
        }

        if (kind == CacheKind.Headers || readsHeaders)
        {
            uses.NoteListed(mailbox, view.Folder, view.Messages());
        }
    }
}
