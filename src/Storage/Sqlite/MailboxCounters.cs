namespace MailCluster.Storage.Sqlite;

/// <summary>The writer's cached counters of one mailbox. They are written back once per batch.</summary>
internal sealed class MailboxCounters(long mailbox)
{
    private readonly Dictionary<int, FolderCounters> _folders = new(1);

    public long Mailbox { get; } = mailbox;

    /// <summary>
    /// The highest message number ever issued in the mailbox, including deleted folders (invariant I4).
    /// </summary>
    public long LastNumber { get; set; }

    public long ModSeq { get; set; }

    public long Tombstones { get; set; }

    public long TombstoneFloor { get; set; }

    public bool IsWarned { get; set; }

    /// <summary>The size of the calendar items and cards.</summary>
    public long CollectionOctets { get; set; }

    /// <summary>True if the mailbox's row must be written back.</summary>
    public bool IsDirty { get; set; }

    public void Add(FolderCounters folder) => _folders.Add(folder.Folder, folder);

    public void Remove(FolderCounters folder) => _folders.Remove(folder.Folder);

    /// <summary>Returns the total size of the messages in all folders, and of the collections.</summary>
    public long Octets()
    {
        var octets = CollectionOctets;
        foreach (var folder in _folders.Values)
        {
            octets += folder.Octets;
        }

        return octets;
    }

    public FolderCounters? Find(int folder) => _folders.GetValueOrDefault(folder);
}

internal sealed class FolderCounters(MailboxCounters mailbox, int folder)
{
    public MailboxCounters Mailbox { get; } = mailbox;

    public int Folder { get; } = folder;

    public long UidNext { get; set; }

    public long HighestModSeq { get; set; }

    public long LastNumber { get; set; }

    /// <summary>The total size of the folder's messages.</summary>
    public long Octets { get; set; }

    /// <summary>A lower bound for the dates of the folder's messages, in Unix milliseconds.</summary>
    public long Oldest { get; set; }

    public bool IsDirty { get; set; }
}
