using System.Collections.Immutable;
using MailCluster.Actors.Mailboxes.Access;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Emails;

namespace MailCluster.Actors.Mailboxes.JmapIndex;

/// <summary>
/// Reads the Emails and threads of a <see cref="MailAccount"/>, and records whether the mailbox had changed by then.
/// </summary>
/// <param name="readable">The ids of the readable folders, or null if the caller may read the whole mailbox.</param>
internal sealed class EmailReader(IEmailIndexStore store, MailAccount account, long[]? readable)
{
    /// <summary>Emails are remembered for the later calls of the request, up to this number.</summary>
    private const int FoundMax = 4096;

    private const int MarkedMax = 1024;

    private readonly Dictionary<BodyId, StoredEmail> _found = [];

    public MailAccount Account => account;

    /// <summary>A result may include a change that the account's state does not cover.</summary>
    public bool IsAheadOfAccount { get; private set; }

    /// <summary>
    /// A lookup has left out a message whose folder the account lacks. For a reader of single folders it stays false,
    /// because a newly shared folder changes the <see cref="MailAccount.Scope"/> anyway.
    /// </summary>
    public bool HasMissedFolder { get; private set; }

    public async ValueTask<IReadOnlyDictionary<BodyId, StoredEmail>> FindEmailsAsync(IEnumerable<BodyId> ids)
    {
        var byIsKnown = ids.Distinct().ToLookup(_found.ContainsKey);
        long[] unknownIds = [.. byIsKnown[false].Select(static id => id.Value)];
        var read = await FindAsync(unknownIds, areThreads: false);
        var known = byIsKnown[true].Select(id => _found[id]);
        return read.Concat(known).ToDictionary(static email => email.Id);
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
        if (!EmailKeywords.IsValid(keyword))
        {
            return [];
        }

        var bodies = Unwrap(await store.ListMarkedAsync(account.Owner, keyword, MarkedMax));
        return bodies.Length == MarkedMax ? null :
        [
            .. (await FindEmailsAsync(bodies)).Values
                .Where(email => email.Keywords.Contains(keyword) != (keyword == "$seen") && email.Rows.Any(IsListed))
                .OrderByDescending(static email => (email.Message.InternalDate, email.Id.Value)),
        ];

        // Mail that has come after this account's state is left out.
        bool IsListed(EmailRow row) =>
            range.Contains(row) && row.Message.Uid.Value < account.Find(row.Folder)!.Row.UidNext.Value;
    }

    /// <summary>Lists one row of each Email by arrival, in pages that grow.</summary>
    public async IAsyncEnumerable<List<IndexedRow>> ListAsync(EmailRange range, bool isAscending, int firstPage)
    {
        var page = new ArrivalPage(range, isAscending, null, Math.Clamp(firstPage, 1, FoundMax));
        for (var hasMore = range.Folder is not { } one || account.MayRead(one); hasMore;)
        {
            var rows = Unwrap(await store.ListAsync(account.Owner, readable, page));
            yield return [.. rows.Where(row => row.Created <= account.EmailModSeq).DistinctBy(static row => row.Body)];
            hasMore = rows.Length == page.Limit;
            page = page with { After = rows.LastOrDefault(), Limit = Math.Min(4 * page.Limit, FoundMax) };
        }
    }

    /// <summary>Returns the past and present rows of each changed Email or thread. Null if some were pruned.</summary>
    public async ValueTask<List<IGrouping<long, IndexedRow>>?> ListChangesAsync(ChangePage page)
    {
        var (rows, folders) = Unwrap(await store.ListAsync(account.Owner, readable, page));
        return folders.Any(folder => folder.Floor > page.Since && account.MayRead(folder.Id)) ? null
            : [.. rows.GroupBy(row => page.OfThreads ? row.Thread : row.Body.Value).OrderBy(static one => one.Key)];
    }

    /// <summary>Returns the value of a read, and notes whether the mailbox had changed since the account.</summary>
    private T Unwrap<T>(IndexRead<T> read)
    {
        IsAheadOfAccount |= read.ModSeq != account.ModSeq;
        return read.Value;
    }

    private async ValueTask<List<StoredEmail>> FindAsync(long[] ids, bool areThreads)
    {
        if (ids.Length == 0)
        {
            return [];
        }

        var rows = Unwrap(await store.FindAsync(account.Owner, ids, areThreads));
        if (readable is null && rows.Exists(found => account.Find(found.Row.Folder) is null))
        {
            HasMissedFolder = true;
        }

        var emails = rows
            .Where(found => account.Find(found.Row.Folder) is { MayRead: true })
            .GroupBy(static found => (found.Row.Message.Body, found.Thread), static found => found.Row)
            .Select(static copies => new StoredEmail(copies.Key.Body, copies.Key.Thread, [.. copies]))
            .ToList();
        foreach (var email in emails.Take(FoundMax - _found.Count))
        {
            _found[email.Id] = email;
        }

        return emails;
    }
}
