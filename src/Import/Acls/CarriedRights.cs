using MailCluster.Import.Passes;
using MailCluster.Shared.Sharing;

namespace MailCluster.Import.Acls;

/// <summary>Reads which grants the passes have carried over into one mailbox. It asks the node only once.</summary>
internal sealed class CarriedRights(PassClient node)
{
    private Dictionary<string, AccessRights>? _rightsByKey;
    private ILookup<string, FolderNote>? _linksByFolder;

    /// <summary>Returns the grant as each source had it at its last pass, or nothing if none ever had it.</summary>
    /// <param name="folder">The name of the folder here.</param>
    /// <param name="grantee">The grantee in lower case.</param>
    public async Task<List<AccessRights>> FindAsync(string folder, string grantee, CancellationToken cancellationToken)
    {
        if (_rightsByKey is null || _linksByFolder is null)
        {
            var here = await node.ListFoldersAsync(cancellationToken);
            var marks = await node.ListMarksAsync(cancellationToken);
            var names = here.Folders.ToDictionary(static row => row.Number, static row => row.Name);
            _rightsByKey = ShareImport.ReadMarks(marks);
            _linksByFolder = marks.Select(static mark => FolderNote.Parse(mark.Key, mark.Note)).OfType<FolderNote>()
                .Where(link => names.ContainsKey(link.Folder)).ToLookup(link => names[link.Folder]);
        }

        return
        [
            .. from link in _linksByFolder[folder]
            let key = ShareImport.KeyOf(link.Source, link.Folder, grantee)
            where _rightsByKey.ContainsKey(key)
            select _rightsByKey[key],
        ];
    }
}
