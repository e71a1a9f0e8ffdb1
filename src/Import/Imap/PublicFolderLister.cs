using MailKit;
using MailKit.Net.Imap;

namespace MailCluster.Import.Imap;

/// <summary>Lists the public folders (RFC 2342 §5, "shared namespaces") for an <see cref="ImapAccount"/>.</summary>
internal static class PublicFolderLister
{
    /// <exception cref="SourceFault">The server shows no public folders.</exception>
    public static async Task<FolderListing> ListAsync(ImapClient client, CancellationToken cancellationToken)
    {
        List<ReadableFolder> folders = [];
        List<string> unreadNames = [];
        FolderNamespace[] all = [.. client.PersonalNamespaces, .. client.OtherNamespaces, .. client.SharedNamespaces];
        foreach (var space in client.SharedNamespaces)
        {
            // The prefix is dropped from the names, unless there are several public namespaces.
            var root = client.SharedNamespaces.Count == 1 ? space : new FolderNamespace(space.DirectorySeparator, "");
            var found = await client.GetFoldersAsync(space, subscribedOnly: false, cancellationToken);
            foreach (var folder in found)
            {
                if (ImapFolders.Exists(folder) && !ImapFolders.IsSelectable(folder))
                {
                    unreadNames.Add(ImapFolders.NameOf(folder, root));
                }
            }

            var readable = found
                .Where(folder => folder != client.Inbox && ImapFolders.IsSelectable(folder))
                .Where(folder => !Array.Exists(all, other => ImapFolders.BelongsTo(folder, other, listed: space)))
                .OrderBy(static folder => folder.FullName, StringComparer.Ordinal);
            foreach (var folder in readable)
            {
                var name = ImapFolders.NameOf(folder, root);
                var attributes = folder.Attributes;
                var count = await ImapFolders.CountAsync(folder, cancellationToken);
                folders.Add(new ReadableFolder(folder.FullName, name, attributes, IsSubscribed: true, count));
            }
        }

        if (folders.Count == 0)
        {
            throw new SourceFault("The old server shows this user no public folders.");
        }

        return new FolderListing(folders, unreadNames, RefusedNamespaces: []);
    }
}
