using MailCluster.Admin.Migration.ImportPasses;
using MailCluster.Shared;

namespace MailCluster.Import.Passes;

/// <summary>The messages and folders that earlier passes have imported and that the source no longer has.</summary>
internal sealed class MirrorDeletions
{
    /// <summary>Up to this many messages are deleted without a question, unless they are all there is.</summary>
    private const int FewMax = 10;

    /// <summary>Beyond that, up to this percentage of the source's messages is.</summary>
    private const int PercentMax = 10;

    private readonly PassClient _node;
    private readonly ImportReport _report;
    private readonly List<Mark> _messages;
    private readonly List<(FolderNote Link, PassFolder Row)> _folders;

    public MirrorDeletions(
        PassClient node, ImportReport report, PassHistory history, IReadOnlyList<ListedFolder> listed,
        IReadOnlyList<PassFolder> here)
    {
        (_node, _report, _messages) = (node, report, history.Deleted());
        Total = Count + listed.Sum(static folder => (long)folder.Messages.Count);
        var used = listed.Select(static folder => folder.Target?.Number).ToHashSet();
        var leaving = _messages.CountBy(static mark => mark.Note!.Folder).ToDictionary();

        // In a dry run, the moved messages are still in their old folders.
        var moved = listed.SelectMany(folder => report.DryRun ? folder.Messages : [])
            .Select(message => history.FindMoved(message)?.Unchanged).OfType<MarkedMessage>()
            .CountBy(static message => message.Folder).ToDictionary();
        _folders =
        [
            .. from link in history.Links
            join row in here on link.Folder equals row.Number
            where link.Source == history.Source && link.HadName(row.Name) && !used.Contains(row.Number)
                && row.Number != FolderId.Inbox.Value && row.SpecialUse is null && !history.Unread.Contains(row.Number)
                && row.Messages == leaving.GetValueOrDefault(row.Number) + moved.GetValueOrDefault(row.Number)
            orderby row.Name.Length descending
            select (link, row),
        ];
    }

    public int Count => _messages.Count;

    /// <summary>The number of messages of the source, including the deleted ones.</summary>
    public long Total { get; }

    /// <summary>A large deletion can mean a wrong path, or a disk that is not mounted.</summary>
    public bool IsLarge => Count > 0 && (Count == Total || (Count > FewMax && Count * 100L > Total * PercentMax));

    /// <summary>Deletes them, or only counts them in a dry run.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        _report.IsMirror = true;
        _report.Deleted = _report.DryRun ? Count : await _node.ChangeAsync(
            _messages.Select(static mark => new DeletedMessage(mark.Here!.Number, mark.Here.ModSeq, mark.Key)),
            static part => new(Deletions: part), cancellationToken);
        foreach (var (link, row) in _folders)
        {
            if (_report.DryRun)
            {
                _report.DeletedFolders.Add(row.Name);
            }
            else if (await _node.ChangeAsync(
                [row.Number], static part => new(DeletedFolders: part), cancellationToken) > 0)
            {
                _report.DeletedFolders.Add(row.Name);
                await _node.ChangeAsync(
                    [new ChangedMark(link.Key)], static part => new(Marks: part), cancellationToken);
            }
        }

        // The counts of the folders were taken before the deletions.
        if (!_report.DryRun && _report.Deleted > 0)
        {
            var rows = (await _node.ListFoldersAsync(cancellationToken)).Folders.ToDictionary(static row => row.Name);
            foreach (var (index, folder) in _report.Folders.Index().ToArray())
            {
                var row = rows.GetValueOrDefault(folder.Target ?? "");
                _report.Folders[index] = folder with { Messages = row?.Messages ?? 0, Octets = row?.Octets ?? 0 };
            }
        }
    }
}
