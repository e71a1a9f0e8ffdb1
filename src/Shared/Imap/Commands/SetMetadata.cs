using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Shared.Imap.Commands;

/// <summary>
/// SETMETADATA. RFC 5464 §4.3: "SETMETADATA" SP mailbox SP "(" entry SP value *(SP entry SP value) ")". It changes all
/// entries or none.
/// </summary>
internal static class SetMetadata
{
    public static readonly ImapCommandSpec Spec = new("SETMETADATA", ImapStates.LoggedIn, ImapUpdates.All, Execute);

    /// <summary>Copies the annotations of INBOX to the folder that it is renamed to (RFC 5464 §4.1).</summary>
    /// <param name="then">Runs also if the user has no room for the copies.</param>
    public static void CopyFromInbox(ImapSession session, FolderRow inbox, FolderRow to, Action then) =>
        session.Ask(new ImapEffect.ReadAnnotations(inbox), entries =>
        {
            if (entries.Length == 0)
            {
                then();
            }
            else
            {
                session.Ask(new ImapEffect.WriteAnnotations(to, entries), _ => then());
            }
        });

    private static void Execute(ImapSession session, ref ImapArguments arguments)
    {
        if (!arguments.TryTakeFolder(session.IsUtf8, out var name) || !arguments.TryTakeSpace()
            || TakeEntries(ref arguments) is not { } entries || !arguments.IsAtEnd)
        {
            session.Bad("SETMETADATA expects a mailbox name, and entries below /private or /shared with their values");
        }
        else if (entries.Length > Annotation.CountMax)
        {
            Complete(session, ChangeOutcome.LimitReached);
        }
        else if (entries.Any(static entry => entry.Value?.Length > Annotation.ValueOctetsMax))
        {
            session.No($"METADATA MAXSIZE {Annotation.ValueOctetsMax}", "The value is too large");
        }
        else if (!entries.All(entry => Annotation.IsWritable(entry.Name, isOfServer: name is "")))
        {
            session.No("CANNOT", "Shared server entries and /private/specialuse are read-only");
        }
        else
        {
            GetMetadata.FindOwner(session, name, folder => session.Ask(
                new ImapEffect.WriteAnnotations(folder, entries), changed => Complete(session, changed.Outcome)));
        }
    }

    private static void Complete(ImapSession session, ChangeOutcome outcome)
    {
        switch (outcome)
        {
            case ChangeOutcome.Done:
                session.Ok("SETMETADATA completed");
                break;
            case ChangeOutcome.LimitReached:
                session.No("METADATA TOOMANY", "The limit on the number or the total size of entries has been reached");
                break;
            default:
                Folders.NotThere(session);
                break;
        }
    }

    /// <summary>Returns null for a syntax error. The last value of a repeated name counts.</summary>
    private static Annotation[]? TakeEntries(ref ImapArguments arguments)
    {
        var entries = new Dictionary<string, Annotation>(StringComparer.Ordinal);
        if (!arguments.TryTake((byte)'('))
        {
            return null;
        }

        do
        {
            byte[]? value = null;
            if (!arguments.TryTakeText(out var text) || Annotation.Normalize(text, isPrefix: false) is not { } name
                || !arguments.TryTakeSpace()
                || !(arguments.TryTakeWord("NIL"u8) || arguments.TryTakeAString(out value)))
            {
                return null;
            }

            // One entry above the limit is enough to refuse the command.
            if (entries.Count <= Annotation.CountMax)
            {
                entries[name] = new(name, value);
            }
        }
        while (arguments.TryTakeSpace());
        return arguments.TryTake((byte)')') ? [.. entries.Values] : null;
    }
}
