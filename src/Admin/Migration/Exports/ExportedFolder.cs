using System.Globalization;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Admin.Migration.Exports;

/// <summary>A folder as it was when its export began.</summary>
/// <param name="ForeignUniqueIds">The POP3 unique-ids that came from another server, by message number.</param>
internal sealed record ExportedFolder(
    string Address, FolderRow Row, bool IsSubscribed, FolderView View,
    IReadOnlyDictionary<long, string> ForeignUniqueIds)
{
    public bool IsInbox => Row.Id == FolderId.Inbox;

    /// <summary>The lines of <see cref="ExportNames.FolderDetails"/>, for what neither format can express.</summary>
    public IEnumerable<string> Details =>
    [
        $"name {Row.Name}",
        .. Row.SpecialUse is { } use ? [$"use {use}"] : (string[])[],
        IsSubscribed ? "subscribed yes" : "subscribed no",
    ];

    /// <summary>Returns null outside INBOX, which is the only folder that POP3 shows.</summary>
    public string? UniqueIdOf(in FolderMessage message) => !IsInbox ? null
        : ForeignUniqueIds.GetValueOrDefault(message.Number.Value)
            ?? message.Number.Value.ToString(CultureInfo.InvariantCulture);
}
