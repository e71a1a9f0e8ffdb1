using MailCluster.Import.Passes;
using MailCluster.Import.Recognition;
using MailCluster.Shared;
using MailCluster.Storage.Stores.Migration;
using static System.FormattableString;

namespace MailCluster.Import.OldMail;

/// <summary>
/// Finds out from the marks which messages of a window are here already. The marks are those of the host's imports, so
/// mail that came that way is known too.
/// </summary>
/// <param name="source">See <see cref="MessageNote.Source"/>.</param>
internal sealed class KnownMessages(ImportMarkStore marks, MailboxId mailbox, string source)
{
    /// <summary>Returns the messages with their final keys, and the folders here of those that are known.</summary>
    public async Task<List<ListedMessage>> FindAsync(
        IMessageSource folder, List<SourceMessage> messages, CancellationToken cancel)
    {
        string[] keys = [.. messages.SelectMany(message => (string[])[message.Key, OwnKeyOf(message)])];
        var notes = await marks.FindNotesAsync(mailbox, keys, cancel);
        List<ListedMessage> found = [];
        List<MarkWrite> added = [];
        foreach (var message in messages)
        {
            var ownKey = OwnKeyOf(message);
            var isTaken = notes.TryGetValue(message.Key, out var text);
            var note = MessageNote.Parse(text);
            if (notes.TryGetValue(ownKey, out var own))
            {
                var ownNote = MessageNote.Parse(own);
                found.Add(new(message, ownNote?.Folder ?? 0, ownNote));
            }
            else if (isTaken && (note is null || IsOf(note, folder, message)))
            {
                found.Add(new(message, note?.Folder ?? 0, note));
                if (message.GmailId is not null)
                {
                    // The host has imported it. Its other labels must find it too.
                    added.Add(new(ownKey, "label"));
                }
            }
            else
            {
                found.Add(new(isTaken || message.GmailId is not null ? message with { Key = ownKey } : message));
            }
        }

        if (added.Count > 0)
        {
            await marks.WriteAsync(mailbox, added, cancel);
        }

        return found;
    }

    /// <summary>A key does not name the server, so another one may have used it for another message.</summary>
    private bool IsOf(MessageNote note, IMessageSource folder, SourceMessage message) =>
        note.Source == source || note.Hint == MessageNote.HintOf(folder, message);

    /// <summary>A Gmail message has one key under all its labels and logins, so the store takes it only once.</summary>
    private string OwnKeyOf(SourceMessage message) => message.GmailId is { } id
        ? SourceKey.Of("gmail", Invariant($"{id}"))
        : KeyCollisions.OwnKeyOf(source, message);
}
