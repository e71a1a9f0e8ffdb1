using System.Collections.Immutable;
using System.Runtime.InteropServices;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Shared.Mailboxes.Emails;

/// <summary>The next part of what an index has not seen. Each list is cut at a limit.</summary>
/// <param name="Next">The messages after <see cref="EmailIndex.LastNumber"/>, by number.</param>
/// <param name="NextIndexed">The rows after that number. There are some only during a rescan.</param>
/// <param name="Flagged">The messages whose flags have changed, by MODSEQ.</param>
/// <param name="Removed">The tombstones by MODSEQ, each with its row if the message was indexed.</param>
/// <param name="Orphans">The rows in deleted folders.</param>
/// <param name="Related">All rows of the threads that the other lists touch.</param>
internal sealed record IndexDelta(
    ImmutableArray<EmailRow> Next, ImmutableArray<IndexedRow> NextIndexed, ImmutableArray<EmailRow> Flagged,
    ImmutableArray<(long ModSeq, IndexedRow? Row)> Removed, ImmutableArray<IndexedRow> Orphans,
    ImmutableArray<IndexedRow> Related)
{
    /// <summary>The limit of each list. It is above the 1,000 messages that share a MODSEQ (decision 42).</summary>
    public const int RowsMax = 1024;
}

/// <summary>
/// Applies one <see cref="IndexDelta"/> to an index. A message comes and goes at the highest MODSEQ of its folder.
/// That is exact enough, because no state is given out between such a change and the step that sees it.
/// </summary>
internal sealed class IndexStep
{
    /// <summary>Bounds the cost of a change, and lets one Email/get fetch a thread.</summary>
    public const int ThreadMax = 200;

    /// <summary>
    /// Up to this many removed drafts do not count towards <see cref="ThreadMax"/>. Each step still reads their rows.
    /// </summary>
    private const int FreeDraftsMax = 2000;

    private const int GoneFoldersMax = 200;

    private readonly AccountHead _head;
    private readonly EmailIndex _index;
    private readonly Dictionary<FolderId, FolderRow> _present;
    private readonly Dictionary<FolderId, IndexedFolder> _folders;
    private readonly List<EmailRow> _messages;
    private readonly List<IndexedRow> _removed;

    // These hold the threads that the step touches: their rows by number, and the thread of each body.
    private readonly Dictionary<long, IndexedRow> _live = [];
    private readonly Dictionary<BodyId, long> _threads = [];
    private readonly Dictionary<BodyId, bool> _attachesPhotos = [];
    private readonly HashSet<BodyId> _takesRoom = [];
    private readonly Dictionary<(long Number, Uid Uid, long Created), IndexedRow> _written = [];

    /// <param name="head">It must come from the same snapshot as the delta.</param>
    public IndexStep(AccountHead head, EmailIndex index, IndexDelta delta)
    {
        // A list that was cut at its limit ends the step early. Both values are long.MaxValue if none was cut.
        var lastNumber = Math.Min(
            EndOf(delta.Next, static row => row.Message.Number.Value),
            EndOf(delta.NextIndexed, static row => row.Number));
        var lastModSeq = Math.Min(
            EndOf(delta.Flagged, static row => row.Message.ModSeq.Value - 1),
            EndOf(delta.Removed, static tombstone => tombstone.ModSeq - 1));
        var next = delta.Next.RemoveAll(row => row.Message.Number.Value > lastNumber);
        var flagged = delta.Flagged.Where(row => row.Message.ModSeq.Value <= lastModSeq);
        var numbers = next.Select(static row => row.Message.Number.Value).ToHashSet();
        _head = head;
        _present = head.Folders.Folders.ToDictionary(static folder => folder.Id);
        _folders = index.Folders.ToDictionary(static folder => folder.Id);
        _messages = [.. flagged.Where(row => row.Message.Number.Value <= index.LastNumber), .. next];
        _removed =
        [
            .. delta.Removed.Select(static tombstone => tombstone.Row).OfType<IndexedRow>(), .. delta.Orphans,
            .. delta.NextIndexed.Where(row => row.Number <= lastNumber && !numbers.Contains(row.Number)),
        ];
        _index = index with
        {
            Version = index.Version + 1,
            ModSeq = Math.Min(lastModSeq, head.ModSeq),
            LastNumber = lastNumber < long.MaxValue ? lastNumber : numbers.Append(index.LastNumber).Max(),
            IsComplete = Math.Min(lastNumber, lastModSeq) == long.MaxValue,
        };
        if (lastModSeq <= index.ModSeq)
        {
            // One MODSEQ has more changes than a list holds, so the step could not advance.
            _index = _index.Rescan(head);
        }

        Know(delta.Related);
    }

    /// <summary>The messages that must be passed to <see cref="Thread"/>.</summary>
    public IEnumerable<FolderMessage> Unthreaded =>
        UnthreadedRows.Select(static row => row.Message).DistinctBy(static message => message.Body);

    /// <summary>All copies of those messages, with their folders.</summary>
    public IEnumerable<EmailRow> UnthreadedRows =>
        _messages.Where(IsVisible).Where(row => !_threads.ContainsKey(row.Message.Body));

    public IReadOnlyCollection<IndexedRow> Rows => _written.Values;

    /// <summary>The new links from a thread key to a thread.</summary>
    public Dictionary<long, long> Links { get; } = [];

    /// <summary>Adds the indexed rows of some threads to what the step knows. Each thread must be complete.</summary>
    public void Know(IEnumerable<IndexedRow> rows)
    {
        foreach (var row in rows)
        {
            _threads[row.Body] = row.Thread;
            _attachesPhotos[row.Body] = row.AttachesPhotos;
            if (row.Gone == 0)
            {
                _live[row.Number] = row;
            }

            if (row.Gone == 0 || !DraftRule.IsDraft(row.Flags, _present.GetValueOrDefault(row.Folder)))
            {
                _takesRoom.Add(row.Body);
            }
        }
    }

    /// <summary>A message joins the first thread with room that has one of its keys. Threads never merge.</summary>
    /// <param name="links">The stored links of the keys. The rows of their threads must be known.</param>
    public void Thread(ILookup<BodyId, long> keys, Dictionary<long, long> links, Func<long> newThread)
    {
        var sizes = _threads.Values.CountBy(static thread => thread).ToDictionary();
        var removedDrafts = _threads.Where(one => !_takesRoom.Contains(one.Key)).CountBy(static one => one.Value);
        foreach (var (thread, count) in removedDrafts)
        {
            sizes[thread] -= Math.Min(count, FreeDraftsMax);
        }

        foreach (var body in Unthreaded.Select(static message => message.Body).ToList())
        {
            var linkedThread = keys[body].Where(HasRoom).Select(key => (long?)links[key]).FirstOrDefault();
            var thread = linkedThread ?? newThread();
            _threads[body] = thread;
            foreach (var key in keys[body])
            {
                if (!HasRoom(key))
                {
                    links[key] = thread;
                    Links[key] = thread;
                }
            }

            sizes[thread] = sizes.GetValueOrDefault(thread) + 1;
        }

        bool HasRoom(long key) => links.TryGetValue(key, out var linked) && sizes.GetValueOrDefault(linked) < ThreadMax;
    }

    /// <summary>Fills <see cref="Rows"/>, and returns the new summary.</summary>
    /// <param name="mayRescan">
    /// Starts a rescan if the counts differ at the end. A large COPY causes that, because its messages appear late.
    /// </param>
    public EmailIndex Apply(bool mayRescan)
    {
        var existing = _live.Values.Select(static row => row.Body).ToHashSet();
        Count(sign: -1);
        foreach (var row in _removed)
        {
            End(row.Number);
        }

        foreach (var row in _messages)
        {
            Put(row, isNewEmail: !existing.Contains(row.Message.Body));
        }

        Count(sign: 1);
        StampFolders();
        var index = _index with
        {
            GoneRows = _index.GoneRows + Rows.Count(static row => row.Gone > 0),
            Folders = [.. _folders.Values.OrderBy(static folder => folder.Id.Value)],
            IsComplete = _index.IsComplete && _folders.Values.All(folder => folder.Gone > 0 || IsPresent(folder)),
        };
        if (index.IsComplete && mayRescan && !_present.Values.All(folder => _folders[folder.Id].HasRowsOf(folder)))
        {
            return index.Rescan(_head);
        }

        return index;
    }

    /// <summary>Returns how far a list reaches if it was cut.</summary>
    private static long EndOf<T>(ImmutableArray<T> list, Func<T, long> position) =>
        list.Length < IndexDelta.RowsMax ? long.MaxValue : list.Max(position);

    private bool IsPresent(IndexedFolder folder) => _present.ContainsKey(folder.Id);

    private bool IsVisible(EmailRow row) =>
        !row.Message.IsDeleted && row.Message.Uid.Value < _present.GetValueOrDefault(row.Folder)?.UidNext.Value;

    private ref IndexedFolder Folder(FolderId id)
    {
        _ = _folders.TryAdd(id, new() { Id = id, Created = _index.Version });
        return ref CollectionsMarshal.GetValueRefOrNullRef(_folders, id);
    }

    /// <summary>Records that a message has come to or gone from the folder, and returns the MODSEQ of that.</summary>
    private long Stamp(FolderId folder)
    {
        var now = _present.GetValueOrDefault(folder)?.HighestModSeq.Value ?? _head.ModSeq;
        Folder(folder).RowsChanged = now;
        return now;
    }

    private void Write(IndexedRow row) => _written[(row.Number, row.Uid, row.Created)] = row;

    private void WriteLive(IndexedRow row)
    {
        _live[row.Number] = row;
        Write(row);
    }

    /// <summary>Marks the row of a message as gone, if it has one.</summary>
    private void End(long number)
    {
        if (_live.Remove(number, out var row))
        {
            var now = Stamp(row.Folder);
            Write(row with { Changed = now, Gone = now });
        }
    }

    /// <summary>Indexes a new or changed message.</summary>
    private void Put(EmailRow found, bool isNewEmail)
    {
        var message = found.Message;
        var number = message.Number.Value;
        if (IsVisible(found) && _live.TryGetValue(number, out var row) && row.Uid == message.Uid)
        {
            if (message.ModSeq.Value > row.Changed)
            {
                WriteLive(row with { Flags = message.Flags, Changed = message.ModSeq.Value });
            }

            return;
        }

        End(number);
        if (!IsVisible(found))
        {
            return;
        }

        var now = Stamp(found.Folder);
        ref var folder = ref Folder(found.Folder);
        folder.Added = now;
        if (isNewEmail)
        {
            folder.Delivered = now;
        }

        var added = new IndexedRow(
            number, found.Folder, message.Uid, message.Body, _threads[message.Body], message.InternalDate,
            message.Flags, Created: now, Changed: now, Gone: 0)
        {
            AttachesPhotos = _attachesPhotos.GetValueOrDefault(message.Body, true),
        };
        WriteLive(added);
    }

    /// <summary>Adds the known threads to the counts of their folders, or subtracts them.</summary>
    private void Count(int sign)
    {
        foreach (var thread in ThreadTally.Of(_live.Values))
        {
            ref var folder = ref Folder(thread.Folder);
            folder.Rows += sign * thread.Rows;
            folder.Mixed += sign * thread.Mixed;
            folder.Counts = folder.Counts.WithThread(sign, thread.Emails, thread.Unread);
            folder.LocalCounts = folder.LocalCounts.WithThread(sign, thread.Emails, thread.LocalUnread);
        }
    }

    /// <summary>Records in each folder the version of the index at which it has changed or gone.</summary>
    private void StampFolders()
    {
        var now = _index.Version;
        foreach (var shown in _head.Tree)
        {
            ref var folder = ref Folder(shown.Id);
            var fingerprint = shown.Fingerprint();
            folder.Changed = folder.Fingerprint == fingerprint ? folder.Changed : now;
            folder.Fingerprint = fingerprint;
            folder.UidNext = shown.Row.UidNext;
            folder.Deleted = shown.Row.Counts!.Deleted;
        }

        foreach (var old in _index.Folders.Where(static folder => folder.Gone == 0))
        {
            ref var folder = ref Folder(old.Id);
            folder.CountsChanged = folder.Counts == old.Counts ? old.CountsChanged : now;
            folder.LocalCountsChanged = folder.LocalCounts == old.LocalCounts ? old.LocalCountsChanged : now;
            folder.Gone = IsPresent(old) || folder.Rows > 0 ? 0 : now;
        }

        // The oldest deleted folders are merged into one entry, which has the default id.
        var oldest = _folders.Values
            .Where(static folder => folder.Gone > 0 && folder.Id != default)
            .OrderByDescending(static folder => folder.Gone)
            .Skip(GoneFoldersMax)
            .ToList();
        foreach (var old in oldest)
        {
            _ = _folders.Remove(old.Id);
            ref var rest = ref Folder(default);
            rest.Gone = Math.Max(rest.Gone, old.Gone);
            rest.Delivered = Math.Max(rest.Delivered, old.Delivered);
            rest.RowsChanged = Math.Max(rest.RowsChanged, old.RowsChanged);
            rest.Floor = rest.RowsChanged;
        }
    }
}
