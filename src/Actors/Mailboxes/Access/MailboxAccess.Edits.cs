using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Shared;
using MailCluster.Shared.Learning;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Actors.Mailboxes.Access;

/// <summary>This part changes messages and folders that the caller names by id, without a selected folder.</summary>
internal sealed partial class MailboxAccess
{
    /// <summary>Makes all edits in one commit, or none. Any staged messages are committed with them.</summary>
    /// <param name="messages">
    /// The number of messages in the user's whole action. An action on many messages does not train the classifier.
    /// </param>
    public async ValueTask<Permitted<MailboxChanged>> EditMessagesAsync(
        MailboxId owner, IReadOnlyList<MessageEdit> edits, int messages, ChangeCondition? condition)
    {
        if (!edits.All(static edit => edit.IsAllowed))
        {
            return AccessDenial.NoRight;
        }

        var growth = Math.Max(edits.Sum(static edit => edit.Growth), 0);
        var isToTrash = edits.All(edit => edit.Growth <= 0 || CopiesOnlyToTrash(owner, edit));
        if (!await HasRoomAsync(owner, growth, isToTrash))
        {
            return new MailboxChanged(ChangeOutcome.OverQuota);
        }

        var batch = new MailboxChange.Batch(
            [.. Additions(edits, messages), .. FlagChanges(edits, messages), .. Removals(edits)], condition);
        return await CommitStagedAsync(
            isAppend: Staged.Count > 0, bodies => services.Folders.ChangeAsync(owner, batch, bodies));
    }

    /// <summary>Returns an empty plan, which accepts only the edits that the caller may make.</summary>
    public static FolderEditPlan PlanFolderEdits(MailAccount account)
    {
        var granted =
            new Dictionary<SharedPart, AccessRights>(account.Granted) { [SharedPart.Mailbox] = account.Rights };
        return new(account.AllFolders, granted, account.IsOwn);
    }

    /// <summary>Makes all edits of the plan in their order and in one commit, or none.</summary>
    public async ValueTask<Permitted<MailboxChanged>> EditFoldersAsync(
        MailAccount account, FolderEditPlan plan, ChangeCondition condition)
    {
        var owner = account.Owner;
        var batch = new MailboxChange.Batch([.. plan.Changes], condition);
        var changed = await services.Folders.ChangeAsync(owner, batch, []);
        if (changed.Outcome != ChangeOutcome.Done)
        {
            return changed;
        }

        var inherits = account.HasGrants && plan.Created.Count > 0;
        if (inherits)
        {
            await services.SharedFolders.InheritAsync(owner, plan.Created);
        }

        foreach (var (name, isSubscribed) in plan.ReaderSubscriptions)
        {
            if (await services.Folders.FindIdAsync(owner, name) is { } id)
            {
                await services.SharedFolders.SubscribeAsync(caller.Account, owner, id, isSubscribed);
            }
        }

        if (inherits || plan.ReaderSubscriptions.Count > 0)
        {
            // These writes have not passed the mailbox's actor, so it has notified nobody of them.
            await MailboxWatch.WakeAllAsync(services.Folders, owner);
        }

        return changed;
    }

    private bool CopiesOnlyToTrash(MailboxId owner, MessageEdit edit) =>
        edit is { Source: { } source, Added: [var target] } && IsDeletion(owner, source.Folder.Id, target);

    /// <summary>Returns one Put for each target folder and lesson, which is what the junk classifier learns.</summary>
    private IEnumerable<MailboxChange> Additions(IReadOnlyList<MessageEdit> edits, int messages)
    {
        var groups =
            from edit in edits
            from folder in edit.Added
            group edit.Message by (folder.Id, folder.Rights, Lesson: LessonOf(edit, folder, messages));
        foreach (var added in groups)
        {
            var put = new MailboxChange.Put(added.Key.Id, [.. added]) { Lesson = added.Key.Lesson };

            // This only drops the flags that may not be set, because the right to insert has been checked.
            yield return AccessRules.Restrict(put, added.Key.Rights)!;
        }
    }

    private LessonKind LessonOf(MessageEdit edit, FolderRow target, int messages) =>
        edit.Source is { } source ? LessonOf(LessonRules.RoleOf(source.Folder), target, messages) : LessonKind.None;

    /// <summary>Returns one SetFlags for all messages of a folder that get the same change.</summary>
    private IEnumerable<MailboxChange> FlagChanges(IReadOnlyList<MessageEdit> edits, int messages)
    {
        var groups =
            from edit in edits
            where edit.Flags is not null
            from place in edit.Kept
            group (Place: place, Flags: edit.Flags!) by (place.Folder.Id, Change: KeyOf(edit.Flags!));
        foreach (var alike in groups)
        {
            var (place, flags) = alike.First();
            var numbers = alike.Select(static one => one.Place.Number);
            var lesson = Teaches(place.Folder.Access) ? LessonRules.OfFlags(flags, messages) : LessonKind.None;
            yield return new MailboxChange.SetFlags(place.Folder.Id, [.. numbers], flags, UnchangedSince: null)
            {
                Lesson = lesson,
            };
        }
    }

    /// <summary>Returns a key that is equal for equal changes. Their arrays of keywords compare by reference.</summary>
    private static (MessageAttributes, MessageAttributes, string, string) KeyOf(FlagChange flags) =>
        (flags.Removed, flags.Added, string.Join(' ', flags.KeywordsRemoved), string.Join(' ', flags.KeywordsAdded));

    /// <summary>Returns one Remove for each folder, with the message numbers in ascending order.</summary>
    private static IEnumerable<MailboxChange> Removals(IReadOnlyList<MessageEdit> edits)
    {
        var groups =
            from edit in edits
            from place in edit.Removed
            orderby place.Number.Value
            group (place.Number, Edit: edit) by place.Folder.Id;
        foreach (var removed in groups)
        {
            var numbers = removed.Select(static one => one.Number);
            var octets = removed.Sum(static one => (long)one.Edit.Message.Octets);
            var allRemainElsewhere = removed.All(static one => one.Edit.Kept.Length + one.Edit.Added.Length > 0);
            yield return new MailboxChange.Remove(removed.Key, [.. numbers], octets) { IsMove = allRemainElsewhere };
        }
    }
}
