using MailCluster.Actors.ColdMail;
using MailCluster.Actors.Fairness;
using MailCluster.Actors.Mailboxes.Access;
using MailCluster.Actors.Mailboxes.JmapIndex;
using MailCluster.Jmap.Emails;
using MailCluster.Messages;
using MailCluster.Shared;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Emails;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Jmap.Queries;

/// <summary>Reads what the filter and the sort of one query need, under the limits of an IMAP search.</summary>
/// <remarks>The methods throw <see cref="TimeoutException"/>.</remarks>
internal sealed class EmailScan(
    EmailReader reader, FolderId? folder, SearchAnswers search, SearchDeadline deadline, EmailContents contents,
    FolderUses uses)
{
    private const int ThreadsPerRead = 512;

    public MailAccount Account => reader.Account;

    public EmailReader Reader => reader;

    public async ValueTask TakeTurnAsync()
    {
        await WorkTurn.TakeAsync();
        deadline.Check();
    }

    public async ValueTask<List<StoredEmail>> SearchAsync(List<StoredEmail> emails, SearchKey.And keys)
    {
        if (CacheUse.Of(keys) is { } kind)
        {
            NoteUse(kind, emails);
        }

        return [.. await search.FindAsync(keys, ViewOf(emails), (index, _) => emails[index])];
    }

    public async ValueTask<Dictionary<SortField, SortColumn>> ReadColumnsAsync(
        List<StoredEmail> emails, IEnumerable<SortField> fields)
    {
        SortKey[] order = [.. fields.Distinct().Select(static one => new SortKey(one, false))];
        if (order.Any(static key => SortColumn.IsInHeader(key.Field)))
        {
            NoteUse(CacheKind.Headers, emails);
        }

        var (table, _) = await search.FillAsync(new([]), ViewOf(emails), [.. order]);
        return table.Columns.ToDictionary(static column => column.Field);
    }

    public async ValueTask<List<StoredEmail>> SelectByAttachmentAsync(List<StoredEmail> emails, bool wanted)
    {
        NoteUse(CacheKind.Headers, emails);
        var selected = new List<StoredEmail>();
        foreach (var some in emails.Chunk(MessageCache.LookupMax / 4))
        {
            await TakeTurnAsync();
            var have = await contents.HaveAttachmentsAsync(some, CancellationToken.None);
            selected.AddRange(some.Where((_, index) => have[index] == wanted));
        }

        return selected;
    }

    public async ValueTask<List<StoredEmail>> SelectByThreadAsync(
        List<StoredEmail> emails, Func<IEnumerable<StoredEmail>, bool> test)
    {
        var matching = await ListThreadsAsync(emails.Select(static email => email.Thread))
            .Where(thread => test(thread)).Select(static thread => thread.Key).ToHashSetAsync();
        return emails.FindAll(email => matching.Contains(email.Thread));
    }

    public async IAsyncEnumerable<IGrouping<long, StoredEmail>> ListThreadsAsync(IEnumerable<long> ids)
    {
        foreach (var some in ids.Distinct().Chunk(ThreadsPerRead))
        {
            await TakeTurnAsync();
            foreach (var thread in await reader.FindThreadsAsync(some))
            {
                yield return thread;
            }
        }
    }

    /// <summary>A query of one folder does not count as a use of the other folders that its Emails are in.</summary>
    private void NoteUse(CacheKind kind, List<StoredEmail> emails)
    {
        var rows = emails.SelectMany(static email => email.Rows);
        uses.Note(kind, Account.Owner, rows.Where(row => folder is null || row.Folder == folder));
    }

    /// <summary>The negative id keeps the cached sort keys apart from those of IMAP's view of the folder.</summary>
    private FolderView ViewOf(List<StoredEmail> emails) => new(
        new(-folder?.Value ?? 0), default, default, default, [], emails.Select(static one => one.Message).ToArray());
}
