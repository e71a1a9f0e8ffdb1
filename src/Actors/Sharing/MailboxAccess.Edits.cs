using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Shared;
using MailCluster.Shared.Learning;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Actors.Sharing;

/// <summary>This part changes messages and folders that the caller names by id, without a selected folder.</summary>
internal sealed partial class MailboxAccess
{
    /// <summary>Makes all edits in one commit, or none. Any staged messages are committed with them.</summary>
    /// <param name="messages">How many messages the user's whole action concerns, which decides if it teaches.</param>
    public async ValueTask<Permitted<MailboxChanged>> EditMessagesAsync(
        MailboxId owner, IReadOnlyList<MessageEdit> edits, int messages, ChangeCondition? condition)
    {
        if (!edits.All(static edit => edit.IsAllowed))
        {
            return AccessDenial.NoRight;
        }

        var isToTrash = edits.All(edit => edit.Growth <= 0
            || (edit is { Source: { } source, Added: [var only] } && IsDeletion(owner, source.Folder.Id, only)));
        if (!await HasRoomAsync(owner, Math.Max(edits.Sum(static edit => edit.Growth), 0), isToTrash))
        {
            return new MailboxChanged(ChangeOutcome.OverQuota);
        }

        var batch = new MailboxChange.Batch(
            [.. Additions(edits, messages), .. FlagChanges(edits, messages), .. Removals(edits)], condition);
        return await CommitStagedAsync(Staged.Count > 0, bodies => services.Folders.ChangeAsync(owner, batch, bodies));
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
            await MailboxWatch.WakeAllAsync(services.Folders, owner);
        }

        return changed;
    }

    private static IEnumerable<MailboxChange> Removals(IReadOnlyList<MessageEdit> edits) =>
        from edit in edits
        from place in edit.Removed
        orderby place.Number.Value
        group (place.Number, Edit: edit) by place.Folder.Id into removed
        select new MailboxChange.Remove(
            removed.Key, [.. removed.Select(static one => one.Number)],
            removed.Sum(static one => (long)one.Edit.Message.Octets))
        {
            IsMove = removed.All(static one => one.Edit.Kept.Length + one.Edit.Added.Length > 0),
        };

    private IEnumerable<MailboxChange> Additions(IReadOnlyList<MessageEdit> edits, int messages) =>
        from edit in edits
        from folder in edit.Added
        let lesson = edit.Source is null ? default : LessonOf(LessonRules.RoleOf(edit.Source.Folder), folder, messages)
        group edit.Message by (folder.Id, folder.Rights, Lesson: lesson) into added
        select AccessRules.Restrict(
            new MailboxChange.Put(added.Key.Id, [.. added]) { Lesson = added.Key.Lesson }, added.Key.Rights)!;

    private IEnumerable<MailboxChange> FlagChanges(IReadOnlyList<MessageEdit> edits, int messages) =>
        from edit in edits
        let flags = edit.Flags
        where flags is not null
        from place in edit.Kept
        group (place, flags) by (
            place.Folder.Id, flags.Removed, flags.Added, string.Join(' ', flags.KeywordsRemoved),
            string.Join(' ', flags.KeywordsAdded)) into alike
        let first = alike.First()
        select new MailboxChange.SetFlags(
            alike.Key.Id, [.. alike.Select(static one => one.place.Number)], first.flags, null)
        {
            Lesson = Teaches(first.place.Folder.Access) ? LessonRules.OfFlags(first.flags, messages) : default,
        };
}
