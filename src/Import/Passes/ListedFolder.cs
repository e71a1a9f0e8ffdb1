using MailCluster.Admin.Migration.ImportPasses;

namespace MailCluster.Import.Passes;

/// <summary>A folder of the source during one pass.</summary>
internal sealed class ListedFolder(SourceFolder folder, IReadOnlyList<SourceMessage> messages)
{
    public SourceFolder Folder => folder;

    public IMessageSource Source => folder.Messages;

    public IReadOnlyList<SourceMessage> Messages { get; set; } = messages;

    /// <summary>The note of the last pass on this folder, perhaps under another name.</summary>
    public FolderNote? Link { get; set; }

    /// <summary>The number of the folder here that got its mail by another way, if this pass found one.</summary>
    public int? RecognizedAs { get; set; }

    /// <summary>The folder here that gets the messages. Null if it was deleted here and there is no new mail.</summary>
    public PassFolder? Target { get; set; }

    /// <summary>True if the target has this folder's UIDVALIDITY.</summary>
    public bool KeepsUids { get; set; }

    /// <summary>False if the source failed before all messages were copied.</summary>
    public bool IsWhole { get; set; } = true;

    public long Imported { get; set; }
}
