using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage;
using static System.FormattableString;

namespace MailCluster.Admin.Migration.Exports;

/// <summary>
/// Writes folders as Maildir++, with Dovecot's files for UIDs, keywords and subscriptions. Messages keep every byte,
/// and the time of a file is the time at which its message arrived.
/// </summary>
internal sealed class MaildirExport(ExportArchive archive, ExportedBodies bodies, long knownUpTo)
{
    /// <summary>Dovecot names a folder's keywords by the letters a to z.</summary>
    private const int LettersMax = 26;

    /// <summary>In ASCII order, as maildir(5) requires.</summary>
    private static readonly (MessageAttributes Flag, char Letter)[] Letters =
    [
        (MessageAttributes.Draft, 'D'), (MessageAttributes.Flagged, 'F'), (MessageAttributes.Answered, 'R'),
        (MessageAttributes.Seen, 'S'), (MessageAttributes.Deleted, 'T'),
    ];

    /// <summary>The sizes of this folder's notices, by message number. File names must have the true size.</summary>
    private readonly Dictionary<long, uint> _noticeOctets = [];

    public Task WriteSubscriptionsAsync(string root, MailboxFolders folders) =>
        archive.AddLinesAsync($"{root}/subscriptions", folders.Subscribed.Select(ExportNames.OfFolder));

    public async Task WriteAsync(string root, ExportedFolder folder)
    {
        var (view, path) = (folder.View, folder.IsInbox ? root : $"{root}/.{ExportNames.OfFolder(folder.Row.Name)}");
        foreach (var directory in (string[])[path, $"{path}/cur", $"{path}/new", $"{path}/tmp"])
        {
            await archive.AddDirectoryAsync(directory);
        }

        int[] lettered =
        [
            .. view.Messages().Aggregate(default(KeywordSet), static (all, message) => all.Union(message.AllKeywords))
                .Indexes().Where(index => index < view.Keywords.Length).Take(LettersMax),
        ];
        _noticeOctets.Clear();
        foreach (var message in view.Messages())
        {
            if (message.Number.Value <= knownUpTo)
            {
                await archive.AddLinesAsync($"{path}/cur/{NameOf(message)}:2,{LettersOf(message, lettered)}", []);
            }
            else if (await bodies.OpenAsync(message) is { } pieces)
            {
                bodies.Count(folder, message);
                if (bodies.NoticeOctets is { } octets)
                {
                    _noticeOctets[message.Number.Value] = octets;
                }

                await archive.AddFileAsync(
                    $"{path}/cur/{NameOf(message)}:2,{LettersOf(message, lettered)}",
                    new PieceStream(SizeOf(message), pieces),
                    DateTimeOffset.FromUnixTimeMilliseconds(message.InternalDate));
            }
            else
            {
                bodies.CountErased(folder, message);
            }
        }

        await WriteListsAsync(path, folder, lettered);
    }

    private uint SizeOf(FolderMessage message) => _noticeOctets.GetValueOrDefault(message.Number.Value, message.Octets);

    private string NameOf(FolderMessage message) => Invariant(
        $"{Math.Max(message.InternalDate / 1000, 0)}.M{message.Number.Value}.mailcluster,S={SizeOf(message)}");

    private static string LettersOf(FolderMessage message, int[] lettered) => string.Concat(
        Letters.Where(each => (message.Flags & each.Flag) != 0).Select(static each => each.Letter).Concat(
            lettered.Index().Where(each => message.AllKeywords.Contains(each.Item))
                .Select(static each => (char)('a' + each.Index))));

    private async Task WriteListsAsync(string path, ExportedFolder folder, int[] lettered)
    {
        var (view, named) = (folder.View, KeywordSet.Of(lettered));
        await archive.AddLinesAsync(
            $"{path}/{ExportNames.FolderDetails}",
            folder.Details.Concat(
                from message in view.Messages()
                let further = message.AllKeywords.Except(named)
                where !further.IsEmpty
                select $"keywords {NameOf(message)} {string.Join(' ', further.NamesIn(view.Keywords))}"));
        await archive.AddLinesAsync(
            $"{path}/dovecot-uidlist",
            view.Messages()
                .Select(message => Invariant($"{message.Uid.Value} ")
                    + (folder.UniqueIdOf(message) is { } uniqueId ? $"P{uniqueId} " : "") + $":{NameOf(message)}")
                .Prepend(Invariant($"3 V{view.UidValidity.Value} N{view.UidNext.Value}")));
        if (lettered.Length > 0)
        {
            await archive.AddLinesAsync(
                $"{path}/dovecot-keywords",
                lettered.Select((keyword, letter) => Invariant($"{letter} {view.Keywords[keyword]}")));
        }
    }
}
