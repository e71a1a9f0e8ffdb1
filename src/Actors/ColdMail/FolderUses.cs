using System.Collections.Concurrent;
using MailCluster.Actors.Runtime;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Emails;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Actors.ColdMail;

/// <summary>The two caches that expire separately. The numbers are stored.</summary>
internal enum CacheKind
{
    Headers = 1,
    Text = 2,
}

internal readonly record struct FolderCacheKey(long Mailbox, long Folder, CacheKind Kind);

/// <summary>
/// Collects in memory which folders were listed or searched, until a job stores that. A folder is recorded once per
/// <see cref="ExpiryAge.Step"/>, with the end of that step as its time, so no use is later than its record.
/// </summary>
internal sealed class FolderUses(ExpiryAge age, TimeProvider time)
{
    /// <summary>Further uses are not recorded until these are stored.</summary>
    internal const int UnsavedMax = 50_000;

    /// <summary>A folder that is dropped from this cache is only recorded once more.</summary>
    private const int RecordedMax = 200_000;

    private readonly ConcurrentDictionary<FolderCacheKey, long> _unsaved = [];
    private readonly BoundedCache<FolderCacheKey, bool> _recorded = new(RecordedMax, age.Step, time);

    public bool IsOn => age.IsOn;

    /// <summary>
    /// Records a use of the parsed headers of these messages. It counts only if one of them is old. Otherwise a phone
    /// that lists new mail every day would keep the headers of the whole inbox.
    /// </summary>
    public void NoteListed(MailboxId mailbox, FolderId folder, IEnumerable<FolderMessage> messages)
    {
        var key = new FolderCacheKey(mailbox.Value, folder.Value, CacheKind.Headers);
        if (!IsDue(key))
        {
            return;
        }

        var cutoff = age.CutoffAt(time.GetUtcNow());
        if (messages.Any(message => cutoff.IsCold(message.Number.Value, message.InternalDate)))
        {
            Record(key);
        }
    }

    /// <summary>Records a use of the full-text index.</summary>
    public void NoteSearched(MailboxId mailbox, FolderId folder)
    {
        var key = new FolderCacheKey(mailbox.Value, folder.Value, CacheKind.Text);
        if (IsDue(key))
        {
            Record(key);
        }
    }

    /// <summary>Records a use for each folder of these messages.</summary>
    public void Note(CacheKind kind, MailboxId mailbox, IEnumerable<EmailRow> rows)
    {
        if (!IsOn)
        {
            return;
        }

        foreach (var folder in rows.GroupBy(static row => row.Folder, static row => row.Message))
        {
            if (kind == CacheKind.Headers)
            {
                NoteListed(mailbox, folder.Key, folder);
            }
            else
            {
                NoteSearched(mailbox, folder.Key);
            }
        }
    }

    /// <summary>Returns the oldest uses that are not stored yet, with their times in Unix milliseconds.</summary>
    public KeyValuePair<FolderCacheKey, long>[] ListUnsaved(int limit) =>
    [
        .. _unsaved.ToArray().OrderBy(static use => (use.Value, use.Key.Mailbox, use.Key.Folder, use.Key.Kind))
            .Take(limit),
    ];

    /// <summary>A folder that was recorded again in the meantime stays unsaved.</summary>
    public void MarkSaved(KeyValuePair<FolderCacheKey, long>[] uses)
    {
        foreach (var use in uses)
        {
            _ = _unsaved.TryRemove(use);
        }
    }

    private bool IsDue(FolderCacheKey key) => IsOn && !_recorded.TryGet(key, out _);

    private void Record(FolderCacheKey key)
    {
        if (_unsaved.Count < UnsavedMax)
        {
            _recorded.Set(key, true);
            _unsaved[key] = (time.GetUtcNow() + age.Step).ToUnixTimeMilliseconds();
        }
    }
}
