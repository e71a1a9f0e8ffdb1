using System.Globalization;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Storage;
using MailCluster.Storage.Stores.Mailboxes;

namespace MailCluster.Storage.Lookups;

/// <summary>
/// Reads the counters of the mailboxes for their actors. It needs no snapshot, because a result is used only if there
/// was no write meanwhile. A mailbox with an unfinished COPY or with numbers to skip is left to its actor.
/// </summary>
internal sealed class MailboxPart(PreloadedMailboxes preloaded) : IAccountPart
{
    private static readonly SqlQuery<MailboxImage> Counters = SqlQuery.Select<MailboxImage>(
        $"""
        FROM mailbox WHERE id = $1 AND NOT EXISTS (SELECT FROM unfinished_copy WHERE mailbox = $1)
        AND NOT EXISTS ({MailboxSql.ListTakenNumbersAhead})
        """,
        static fields =>
        {
            var counters = MailboxSql.DeclareCounters(fields);
            var inInbox = fields.NumberOrNull("(SELECT messages FROM folder WHERE mailbox = $1 AND id = 1)");
            return row => counters(row) with { IsBrief = true, IsInboxListed = inInbox(row) == 0 };
        });

    private static readonly SqlQuery<(FolderImage Image, long LastNumber)> Folders = Limited(MailboxSql.ListFolders);
    private static readonly SqlQuery<string> Keywords = Limited(SqlQuery.Texts(KeywordSql.ListNames));

    public Action Join(AccountBatch batch, NameUse use)
    {
        var keep = preloaded.BeginRead();
        var counters = batch.ForEachAccount(Counters);
        var folderRows = batch.ForEachAccount(Folders);
        var keywordRows = batch.ForEachAccount(Keywords);
        return () =>
        {
            var (foldersOf, keywordsOf) = (folderRows(), keywordRows());
            foreach (var (account, found) in counters())
            {
                if (found is [var own]
                    && foldersOf.GetValueOrDefault(account) is { Length: > 0 and <= PreloadedMailboxes.NamesMax } all
                    && keywordsOf.GetValueOrDefault(account) is { Length: <= PreloadedMailboxes.NamesMax } keywords)
                {
                    keep(own with
                    {
                        LastNumber = new(Math.Max(own.LastNumber.Value, all.Max(static one => one.LastNumber))),
                        ModSeq = new(Math.Max(own.ModSeq.Value, all.Max(static one => one.Image.HighestModSeq.Value))),
                        Folders = [.. all.Select(static one => one.Image)],
                        Keywords = [.. keywords],
                    });
                }
            }
        };
    }

    private static SqlQuery<T> Limited<T>(SqlQuery<T> query) =>
        query.Append(string.Create(CultureInfo.InvariantCulture, $"LIMIT {PreloadedMailboxes.NamesMax + 1}"));
}
