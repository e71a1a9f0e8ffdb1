using MailCluster.Admin.Migration.ImportPasses;

namespace MailCluster.Import.Passes;

/// <summary>A message that an earlier pass has imported.</summary>
/// <param name="Note">Null if an earlier version or another program uploaded it.</param>
/// <param name="Here">The message in the folder that it was put into, or null if it was moved or deleted here.</param>
internal sealed record Mark(string Key, MessageNote? Note, MarkedMessage? Here)
{
    /// <summary>The message if nobody has changed it here. A pass touches no other.</summary>
    public MarkedMessage? Unchanged => Here is not null && MessageNote.FlagsOf(Here) == Note!.Flags ? Here : null;

    /// <summary>The number of the message, also if it was moved here. It is null if it was deleted here.</summary>
    public long? Number { get; private init; }

    public static Mark Of(MarkView view)
    {
        var note = MessageNote.Parse(view.Note);
        var found = view.Messages.MaxBy(message => (message.Number == note?.Number, message.Folder == note?.Folder));
        return new(view.Key, note, found?.Folder == note?.Folder ? found : null) { Number = found?.Number };
    }
}
