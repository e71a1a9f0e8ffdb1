using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Emails;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Actors.Sharing;

/// <summary>
/// A mailbox as one caller may see it during one JMAP request. Its Emails, threads, counts and states leave out the
/// folders that the caller may not read (RFC 8621 §9.5). <see cref="MailboxAccess"/> opens it.
/// </summary>
internal sealed class MailAccount
{
    /// <summary>Emails are remembered for the later calls of the request, up to this number.</summary>
    private const int FoundMax = 4096;

    private const int MarkedMax = 1024;

    private readonly IEmailIndexStore _store;
    private readonly AccountHead _head;
    private readonly Dictionary<FolderId, AccountFolder> _folders;
    private readonly Dictionary<BodyId, StoredEmail> _found = [];

    /// <summary>The ids of the readable folders, or null if the caller may read the whole mailbox.</summary>
    private readonly long[]? _readable;

    /// <summary>The folders whose counts wait for <see cref="CountCopiesAsync"/>, if there are several.</summary>
    private long[] _mixed;

    private string _corrections = "";

    public MailAccount(
        IEmailIndexStore store, MailboxId owner, AccountSnapshot snapshot, FolderAccess? access,
        IReadOnlyDictionary<SharedPart, AccessRights> granted)
    {
        (_store, _head, Owner, Access, Granted) = (store, snapshot.Head, owner, access, granted);
        Folders = access is null ? _head.Tree : ListShared(access, [.. snapshot.Unsubscribed]);
        _folders = Folders.ToDictionary(static folder => folder.Id);
        _readable = Rights.Has(AccessRights.Reader) ? null
            : [.. Folders.Where(static folder => folder.MayRead).Select(static folder => (long)folder.Id.Value)];
        Indexed = _readable is null ? _head.Index.Folders
            : [.. _head.Index.Folders.Where(folder => _folders.ContainsKey(folder.Id)).Select(Restrict)];
        _mixed = _readable is null ? []
            : [.. Indexed.Where(static folder => folder.Mixed > 0).Select(static folder => (long)folder.Id.Value)];
        EmailModSeq = _readable is null ? _head.ModSeq
            : Folders.Select(static folder => folder.MayRead ? folder.Row.HighestModSeq.Value : 0).Append(0).Max();
    }

    public MailboxId Owner { get; }

    /// <summary>Null for the caller's own mailbox.</summary>
    public FolderAccess? Access { get; }

    public bool IsOwn => Access is null;

    /// <summary>The rights on the whole mailbox. There are none if only folders are shared.</summary>
    public AccessRights Rights => Access?.Rights ?? AccessRights.Owner;

    public IReadOnlyDictionary<SharedPart, AccessRights> Granted { get; }

    /// <summary>The caller may have further accounts.</summary>
    public bool HasShares => !IsOwn || AllFolders.HasShares;

    public bool HasGrants => AllFolders.HasGrants;

    /// <summary>It includes hidden folders, and serves only to plan changes.</summary>
    public MailboxFolders AllFolders => _head.Folders;

    /// <summary>It covers hidden folders, and serves only as the condition of a change.</summary>
    public ModSeq ModSeq => new(_head.ModSeq);

    /// <summary>The folders that the caller may list.</summary>
    public ImmutableArray<AccountFolder> Folders { get; }

    /// <summary>Their counts and history. A reader of the whole mailbox also gets the deleted folders.</summary>
    public ImmutableArray<IndexedFolder> Indexed { get; }

    /// <summary>False if the index lacks the latest flag changes, or copies are still to be counted.</summary>
    public bool HasCounts => _head.Index.ModSeq == _head.ModSeq && _mixed.Length < 2;

    /// <summary>Begins each state. It changes with a restore, and with the set of folders that are shared.</summary>
    public string Scope => field ??= Tag(
        $"{_head.History} {_head.Index.Seed}",
        _readable is null ? [] : Folders.Select(static folder => $"{folder.Id.Value} {folder.MayRead}"));

    public StatePositions Positions => field ??= new(_readable is null ? null : $"{Scope} {_head.Index.Seed}");

    /// <summary>
    /// Stands for the rights and subscriptions of a caller who is not the owner. For a reader of single folders it also
    /// stands for their names, parents and roles, because the owner's history of those depends on hidden folders.
    /// </summary>
    public string ReaderTag => field ??= IsOwn ? "0" : Tag(
        $"{(int)Rights} {_corrections}",
        Folders.Where(folder => _readable is not null || folder.Rights != Rights || !folder.IsSubscribed)
            .Select(static folder => $"{folder.Id.Value} {(int)folder.Rights} {folder.Fingerprint()}"));

    public long EmailModSeq { get; }

    public long ThreadModSeq => Latest(static folder => folder.RowsChanged);

    /// <summary>The changes of Emails and threads are known since this MODSEQ.</summary>
    public long Floor => Latest(static folder => folder.Floor);

    public long FolderVersion => HasCounts
        ? Latest(static folder => Math.Max(Math.Max(folder.Changed, folder.CountsChanged), folder.Gone))
        : throw new InvalidOperationException("The account was opened without counts.");

    public string EmailState => StateAt(EmailModSeq);

    public string ThreadState => StateAt(ThreadModSeq);

    public string DeliveryState => StateAt(Latest(static folder => folder.Delivered));

    public string MailboxState => $"{ReaderTag}_{StateAt(FolderVersion)}";

    /// <summary>
    /// A lookup has left out a message whose folder is not in this snapshot. For a reader of single folders it stays
    /// false, because a newly shared folder changes the <see cref="Scope"/> anyway.
    /// </summary>
    public bool HasMissedFolder { get; private set; }

    /// <summary>The threads of the Emails that the request's queries have found.</summary>
    public Dictionary<BodyId, long> QueriedThreads { get; } = [];

    private Dictionary<FolderId, EmailCounts> Counts =>
        field ??= Indexed.ToDictionary(static one => one.Id, static one => one.Counts);

    public string StateAt(long position) => $"{Scope}-{Positions.Format(position)}";

    public AccountFolder? Find(FolderId folder) => _folders.GetValueOrDefault(folder);

    public EmailCounts CountsOf(FolderId folder) => Counts.GetValueOrDefault(folder);

    /// <summary>
    /// For a reader of single folders, the index counts each folder alone. This corrects the counts for Emails that are
    /// unread in only some of the shared folders. The corrections have no history, so they become part of the state.
    /// </summary>
    public async ValueTask CountCopiesAsync()
    {
        if (_mixed.Length < 2)
        {
            return;
        }

        foreach (var thread in ThreadTally.Of(await _store.ListMixedAsync(Owner, _mixed)))
        {
            Counts[thread.Folder] =
                Counts[thread.Folder].WithThread(-1, 0, thread.LocalUnread).WithThread(1, 0, thread.Unread);
        }

        _corrections = string.Concat(
            Indexed.Where(one => one.Counts != Counts[one.Id]).Select(one => $"{one.Id.Value} {Counts[one.Id]}"));
        _mixed = [];
    }

    public long Latest(Func<IndexedFolder, long> value) => Indexed.IsEmpty ? 0 : Indexed.Max(value);

    /// <summary>Returns the state after the caller's own flag changes, or null if another write came between.</summary>
    public string? EmailStateAfterFlags(IEnumerable<ModSeq> commits) =>
        commits.Select(static commit => commit.Value).Distinct().Order().ToList() is not [_, ..] all ? EmailState
        : all[0] > _head.ModSeq && all[^1] == _head.ModSeq + all.Count ? StateAt(all[^1]) : null;

    public async ValueTask<IReadOnlyDictionary<BodyId, StoredEmail>> FindEmailsAsync(IEnumerable<BodyId> ids)
    {
        var byKnown = ids.Distinct().ToLookup(_found.ContainsKey);
        var read = await FindAsync([.. byKnown[false].Select(static id => id.Value)], areThreads: false);
        return read.Concat(byKnown[true].Select(id => _found[id])).ToDictionary(static email => email.Id);
    }

    /// <summary>Returns the Emails of each thread, oldest first.</summary>
    public async ValueTask<ILookup<long, StoredEmail>> FindThreadsAsync(IEnumerable<long> ids) =>
        (await FindAsync([.. ids.Distinct()], areThreads: true))
            .OrderBy(static email => (email.Message.InternalDate, email.Id.Value))
            .ToLookup(static email => email.Thread);

    public async ValueTask<ImmutableArray<BodyId>> ListEmailIdsAsync(int limit) =>
    [
        .. await ListAsync(new(), isAscending: false, limit).SelectMany(static page => page.AsEnumerable())
            .Select(static row => row.Body).Take(limit).ToListAsync(),
    ];

    /// <summary>
    /// Returns the Emails with a keyword, or for $seen those without it, newest first. Returns null if they are many.
    /// </summary>
    public async ValueTask<List<StoredEmail>?> FindMarkedAsync(EmailRange range, string keyword)
    {
        var bodies = EmailKeywords.IsValid(keyword) ? await _store.ListMarkedAsync(Owner, keyword, MarkedMax) : [];
        return bodies.Length == MarkedMax ? null :
        [
            .. (await FindEmailsAsync(bodies)).Values
                .Where(email => email.Keywords.Contains(keyword) != (keyword == "$seen") && email.Rows.Any(IsListed))
                .OrderByDescending(static email => (email.Message.InternalDate, email.Id.Value)),
        ];

        // Mail that has come after this account's state is left out.
        bool IsListed(EmailRow row) =>
            range.Contains(row) && row.Message.Uid.Value < _folders[row.Folder].Row.UidNext.Value;
    }

    /// <summary>Lists one row of each Email by arrival, in pages that grow.</summary>
    public async IAsyncEnumerable<List<IndexedRow>> ListAsync(EmailRange range, bool isAscending, int firstPage)
    {
        var page = new ArrivalPage(range, isAscending, null, Math.Clamp(firstPage, 1, FoundMax));
        for (var hasMore = range.Folder is not { } one || MayRead(one); hasMore;)
        {
            var rows = await _store.ListAsync(Owner, _readable, page);
            yield return [.. rows.Where(row => row.Created <= EmailModSeq).DistinctBy(static row => row.Body)];
            hasMore = rows.Length == page.Limit;
            page = page with { After = rows.LastOrDefault(), Limit = Math.Min(4 * page.Limit, FoundMax) };
        }
    }

    /// <summary>Returns the past and present rows of each changed Email or thread. Null if some were pruned.</summary>
    public async ValueTask<List<IGrouping<long, IndexedRow>>?> ListChangesAsync(ChangePage page)
    {
        var (rows, folders) = await _store.ListAsync(Owner, _readable, page);
        return folders.Any(folder => folder.Floor > page.Since && MayRead(folder.Id)) ? null
            : [.. rows.GroupBy(row => page.OfThreads ? row.Thread : row.Body.Value).OrderBy(static one => one.Key)];
    }

    private static string Tag(string first, IEnumerable<string> more) =>
        $"{EmailIndex.Hash($"{first},{string.Join(',', more)}"):x}";

    private bool MayRead(FolderId folder) => _readable is null || Find(folder) is { MayRead: true };

    private IndexedFolder Restrict(IndexedFolder folder) => !MayRead(folder.Id) ? new() { Id = folder.Id } : folder with
    {
        Created = 0,
        Changed = 0,
        Counts = folder.LocalCounts,
        CountsChanged = folder.LocalCountsChanged,
        Delivered = folder.Added,
    };

    private ImmutableArray<AccountFolder> ListShared(FolderAccess access, HashSet<FolderId> unsubscribed)
    {
        var rows = AllFolders.Folders.Select(row =>
            (access with { Rights = Rights | Granted.GetValueOrDefault(SharedPart.Folder(row.Name)) }).Show(row));
        return ImmutableArray.CreateRange(
            _head.Arrange([.. rows.Where(static row => row.Rights.Has(AccessRights.Lookup))]),
            folder => folder with { IsSubscribed = !unsubscribed.Contains(folder.Id) });
    }

    private async ValueTask<List<StoredEmail>> FindAsync(long[] ids, bool areThreads)
    {
        var rows = ids.Length == 0 ? [] : (await _store.FindAsync(Owner, ids, areThreads)).ToList();
        HasMissedFolder |= _readable is null && rows.Exists(found => Find(found.Row.Folder) is null);
        List<StoredEmail> emails =
        [
            .. rows.Where(found => Find(found.Row.Folder) is { MayRead: true }).GroupBy(
                static found => (found.Row.Message.Body, found.Thread), static found => found.Row,
                static (key, copies) => new StoredEmail(key.Body, key.Thread, [.. copies])),
        ];
        foreach (var email in emails.Take(FoundMax - _found.Count))
        {
            _found[email.Id] = email;
        }

        return emails;
    }
}
