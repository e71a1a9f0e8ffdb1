using System.Globalization;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Storage.Lookups;

/// <summary>
/// Reads the counters of the mailboxes for their actors. It needs no snapshot, because a result is used only if there
/// was no write meanwhile. A mailbox with an unfinished COPY or with numbers to skip is left to its actor.
/// </summary>
internal sealed class MailboxPart(PreloadedMailboxes preloaded) : IAccountPart
{
    private const string Counters =
        "SELECT id, tenant, last_number, modseq, is_warned::int, next_folder, next_uidvalidity, collection_octets, "
        + "(SELECT messages FROM folder WHERE mailbox = $1 AND id = 1) FROM mailbox WHERE id = $1 "
        + "AND NOT EXISTS (SELECT FROM unfinished_copy WHERE mailbox = $1) "
        + $"AND NOT EXISTS ({MailboxSql.ListTakenNumbersAhead})";

    private static readonly string s_folders = Limited(MailboxSql.ListFolders);
    private static readonly string s_keywords = Limited(KeywordSql.ListNames);

    public Action Join(AccountBatch batch, NameUse use)
    {
        var keep = preloaded.BeginRead();
        var counters = batch.ForEachAccount(Counters, "nnnnnnnnn", Read);
        var folderRows = batch.ForEachAccount(
            s_folders, MailboxSql.FolderTypes,
            static row => (Image: MailboxSql.ReadFolder(row), LastNumber: row.Number(5)));
        var keywordRows = batch.ForEachAccount(s_keywords, "t", static row => row.Text(0));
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

    private static string Limited(string sql) =>
        string.Create(CultureInfo.InvariantCulture, $"{sql} LIMIT {PreloadedMailboxes.NamesMax + 1}");

    private static MailboxImage Read(ISqlRow row) => new(
        new MailboxId(row.Number(0)), new(row.Number(1)), new(row.Number(2)), new(row.Number(3)), [], [], null, [],
        IsWarned: row.Number(4) != 0)
    {
        NextFolder = new((int)row.Number(5)), NextUidValidity = new((uint)row.Number(6)),
        CollectionOctets = row.Number(7), IsBrief = true, IsInboxListed = row.NumberOrNull(8) == 0,
    };
}
