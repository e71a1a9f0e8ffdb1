using System.Collections.Immutable;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Shared.Imap.Commands;

/// <summary>COPY (RFC 9051 §6.4.7) copies all messages or none. A copy shares the original's stored body.</summary>
internal static class Copy
{
    public static readonly ImapCommandSpec Spec =
        new("COPY", ImapStates.Selected, ImapUpdates.All, Execute, ExecuteByUid);

    private static void Execute(ImapSession session, ref ImapArguments arguments) =>
        Put(session, ref arguments, isUid: false, isMove: false);

    private static void ExecuteByUid(ImapSession session, ref ImapArguments arguments) =>
        Put(session, ref arguments, isUid: true, isMove: false);

    public static void Put(ImapSession session, ref ImapArguments arguments, bool isUid, bool isMove)
    {
        if (!arguments.TryTakeSet(out var set) || !arguments.TryTakeSpace()
            || !arguments.TryTakeFolder(session.IsUtf8, out var name) || !arguments.IsAtEnd)
        {
            session.Bad("Expected a message set and a mailbox name");
            return;
        }

        var selection = session.Selection!;
        if (isMove && selection.IsReadOnly)
        {
            Folders.RefuseReadOnly(session);
            return;
        }

        if (!isUid && !set.IsWithin(selection.View))
        {
            session.Bad("There is no such message");
            return;
        }

        ImmutableArray<FolderMessage> named = [.. selection.Find(set, isUid).Select(index => selection.View[index])];
        Folders.Find(session, name, AccessRights.Insert, to => BeginAttempt(session, named, to, isMove, attempt: 1));
    }

    /// <summary>
    /// Returns the messages with their current flags. A message that another session has expunged is still copied
    /// (RFC 2180 §4.4.2), but not moved.
    /// </summary>
    private static IEnumerable<FolderMessage> Current(ImmutableArray<FolderMessage> named, FolderView view, bool isMove)
    {
        foreach (var message in named)
        {
            var index = view.IndexOf(message.Uid);
            if (index >= 0 && view[index].Number == message.Number)
            {
                yield return view[index];
            }
            else if (!isMove)
            {
                yield return message;
            }
        }
    }

    /// <summary>Each attempt first refreshes the view, so that it works with the current messages and flags.</summary>
    private static void BeginAttempt(
        ImapSession session, ImmutableArray<FolderMessage> named, FolderRow to, bool isMove, int attempt) =>
        session.Ask(
            new ImapEffect.Refresh(default),
            opened => RequestChange(session, named, opened.View ?? session.Selection!.View, to, isMove, attempt));

    private static void RequestChange(
        ImapSession session, ImmutableArray<FolderMessage> named, FolderView view, FolderRow to, bool isMove,
        int attempt)
    {
        ImmutableArray<FolderMessage> messages = [.. Current(named, view, isMove)];
        var verb = isMove ? "MOVE" : "COPY";
        if (messages.IsEmpty)
        {
            session.Ok($"{verb} completed, no messages matched");
            return;
        }

        var put = isMove ? Moving(messages, view, to.Id) : Copying(messages, view, to.Id);
        var octets = isMove ? 0 : messages.Sum(static message => (long)message.Octets);
        var change = new ImapEffect.Change(put, octets) { Access = to.Access, Route = (session.Selection!.Role, to) };
        session.Ask(change, changed =>
        {
            // UIDs are told only to a user who may select the folder (RFC 4315 §3).
            var code = to.Rights.Has(AccessRights.Read) ? CopyUid(messages, changed.PartsMade(messages.Length)) : null;
            if (isMove)
            {
                EndMove(session, named, to, attempt, changed.Outcome, code);
            }
            else
            {
                EndCopy(session, changed.Outcome, code);
            }
        });
    }

    private static void EndCopy(ImapSession session, ChangeOutcome outcome, string? code)
    {
        if (outcome == ChangeOutcome.Done)
        {
            session.Ok("COPY completed", code);
        }
        else
        {
            Folders.Refuse(session, outcome);
        }
    }

    private static void EndMove(
        ImapSession session, ImmutableArray<FolderMessage> named, FolderRow to, int attempt, ChangeOutcome outcome,
        string? code)
    {
        if (code is not null)
        {
            // Send COPYUID before the expunges (RFC 6851 §4.3), even if a large MOVE stopped partway.
            session.Output.Say($"* OK [{code}] Moved\r\n");
        }

        if (outcome == ChangeOutcome.Done)
        {
            session.Ok("MOVE completed", withModSeq: session.IsQresync);
        }
        else if (outcome == ChangeOutcome.Conflict && attempt < Expunge.AttemptsMax)
        {
            BeginAttempt(session, named, to, isMove: true, attempt + 1);
        }
        else
        {
            Folders.Refuse(session, outcome);
        }
    }

    /// <summary>The response code of RFC 4315 §3. Null if no message was copied.</summary>
    private static string? CopyUid(ImmutableArray<FolderMessage> messages, ImmutableArray<ChangePart> parts)
    {
        if (parts.IsEmpty)
        {
            return null;
        }

        var sources = messages.Take(parts.Sum(static part => part.Messages)).Select(static each => each.Uid.Value);
        var copies = parts.Select(
            static part => (part.Changed.FirstUid.Value, part.Changed.FirstUid.Value + (uint)part.Messages - 1));
        return $"COPYUID {parts[0].Changed.UidValidity.Value} {SequenceSet.Of(sources)} {SequenceSet.Of(copies)}";
    }

    public static MailboxChange.Put Moving(ImmutableArray<FolderMessage> messages, FolderView from, FolderId to) => new(
        to, [.. messages.Select(message => Of(message, from))], from.Folder,
        [.. messages.Select(static message => message.Number)]);

    private static MailboxChange.Put Copying(ImmutableArray<FolderMessage> messages, FolderView from, FolderId to) =>
        new(to, [.. messages.Select(message => Of(message, from))]);

    private static PutMessage Of(FolderMessage message, FolderView view) => new(
        message.Body, message.Octets, message.WireOctets, message.Traits, message.InternalDate, message.Flags,
        message.AllKeywords.NamesIn(view.Keywords));
}
