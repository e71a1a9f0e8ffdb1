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
    private readonly IEmailIndexStore _store;
    private readonly AccountHead _head;
    private readonly Dictionary<FolderId, AccountFolder> _folders;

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

    /// <summary>It covers hidden folders, and so a client must never see it.</summary>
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

    /// <summary>Only AccountReads may use it, because its results can be newer than this snapshot.</summary>
    public EmailReader UncheckedReader => field ??= new(_store, this, _readable);

    /// <summary>The threads of the Emails that the request's queries have found.</summary>
    public Dictionary<BodyId, long> QueriedThreads { get; } = [];

    private Dictionary<FolderId, EmailCounts> Counts =>
        field ??= Indexed.ToDictionary(static one => one.Id, static one => one.Counts);

    private ILookup<string, AccountFolder> ByPath =>
        field ??= Folders.ToLookup(static folder => FolderName.Normalize(folder.Row.Name));

    public string StateAt(long position) => $"{Scope}-{Positions.Format(position)}";

    public AccountFolder? Find(FolderId folder) => _folders.GetValueOrDefault(folder);

    public AccountFolder? FindByPath(string path) => ByPath[FolderName.Normalize(path)].FirstOrDefault();

    public bool MayRead(FolderId folder) => _readable is null || Find(folder) is { MayRead: true };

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

    private static string Tag(string first, IEnumerable<string> more) =>
        $"{EmailIndex.Hash($"{first},{string.Join(',', more)}"):x}";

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
}
