using MailCluster.Admin.Passes;

namespace MailCluster.Import.Passes;

/// <summary>A message that an earlier pass has imported.</summary>
/// <param name="Note">Null if an earlier version or another program uploaded it.</param>
/// <param name="Here">The message in the folder that it was put into, or null if it was moved or deleted here.</param>
internal sealed record Mark(string Key, MessageNote? Note, MarkedMessage? Here)
{
    /// <summary>The message if nobody has changed it here. A pass touches no other.</summary>
    public MarkedMessage? Unchanged => Here is not null && MessageNote.FlagsOf(Here) == Note!.Flags ? Here : null;

    public static Mark Of(MarkView view)
    {
        var note = MessageNote.Parse(view.Note);
        return new(view.Key, note, view.Messages.FirstOrDefault(message => message.Folder == note?.Folder));
    }
}
