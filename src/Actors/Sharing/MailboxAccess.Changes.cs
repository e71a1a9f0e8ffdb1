using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Learning;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Actors.Sharing;

/// <summary>This part appends, copies, moves, flags and removes messages, and changes folders.</summary>
internal sealed partial class MailboxAccess
{
    private static readonly MailboxChanged Done = new(ChangeOutcome.Done);

    private static readonly AccessDenial OtherOwner =
        AccessDenial.Cannot("A mailbox can be renamed only within the folders of its owner");

    /// <summary>The uploaded messages that the next <see cref="PutAsync"/> may name.</summary>
    public StagedMessages Staged { get; } = new(services.Store.Bodies);

    /// <summary>Is called when a failure leaves it unknown whether messages were added.</summary>
    public Action<AskFailedException>? OnUnknownOutcome { get; init; }

    /// <summary>Flags or removes messages of the selected folder, or takes their \Recent.</summary>
    public ValueTask<Permitted<MailboxChanged>> ChangeSelectedAsync(MailboxChange change) =>
        ChangeAsync(change, ConfirmedSelection());

    /// <summary>Deletes a folder, or creates or renames folders of the mailbox that was opened at login.</summary>
    /// <param name="access">That of the folder; null for the mailbox that was opened at login.</param>
    /// <param name="inherits">New folders get the grants of their parents.</param>
    public async ValueTask<Permitted<MailboxChanged>> ChangeAsync(
        MailboxChange change, FolderAccess? access, bool inherits = false)
    {
        // The rest of the command must see this change, or the one that it conflicts with.
        _selected?.RequireSynchronization();
        change = change is MailboxChange.SetFlags set && Teaches(access)
            ? set with { Lesson = LessonRules.OfFlags(set.Flags, set.Numbers.Length) } : change;
        return AccessRules.Restrict(change, RightsOf(access)) is { } allowed
            ? await CommitAsync(OwnerOf(access), allowed, inherits && _hasGrants) : AccessDenial.NoRight;
    }

    /// <summary>Appends the staged messages, or copies or moves stored ones. The quota is the target's.</summary>
    /// <param name="target">That of the target folder.</param>
    /// <param name="route">Set if the messages are in the selected folder, which may be in another mailbox.</param>
    public async ValueTask<Permitted<MailboxChanged>> PutAsync(
        MailboxChange.Put put, FolderAccess? target, (FolderRole From, FolderRow To)? route)
    {
        _selected?.RequireSynchronization();
        var source = route is null ? null : ConfirmedSelection();
        if (AccessRules.Restrict(put, RightsOf(target)) is not MailboxChange.Put allowed
            || (put.From is not null && !RightsOf(source).Has(AccessRules.Moving)))
        {
            return AccessDenial.NoRight;
        }

        var (from, to) = (OwnerOf(source), OwnerOf(target));
        var octets = put.From is null || from != to ? put.Messages.Sum(static message => (long)message.Octets) : 0;
        if (!await HasRoomAsync(to, octets, route is { To: var folder } && IsDeletion(from, _selected!.Id, folder)))
        {
            return new MailboxChanged(ChangeOutcome.OverQuota);
        }

        var taught = from == to && route is { } way
            ? allowed with { Lesson = LessonOf(way.From, way.To, put.Messages.Length) } : allowed;
        return await CommitStagedAsync(Staged.AreIn(put), bodies => put.From is not null && from != to
            ? MoveBetweenMailboxes.RunAsync(services.Folders, from, to, taught)
            : services.Folders.ChangeAsync(to, taught, bodies));
    }

    /// <summary>Each reader has its own subscriptions to shared folders. They follow a folder's renames.</summary>
    public async ValueTask<Permitted<MailboxChanged>> SubscribeAsync(MailboxChange.Subscribe change)
    {
        if (change.Names is [var name] && await SplitAsync(name) is { } parts
            && await FindSharedAsync(parts) is { Value: { } folder })
        {
            await services.SharedFolders.SubscribeAsync(caller.Account, parts.Owner, folder.Id, change.IsSubscribed);
            if (change.IsSubscribed)
            {
                return Done;
            }
        }

        return await ChangeAsync(change, null);
    }

    /// <summary>Creates a folder in the shared namespace.</summary>
    public async ValueTask<Permitted<MailboxChanged>> CreateSharedAsync(string name)
    {
        if (await SplitAsync(name) is not { Folder.Length: > 0 } parts || await ReadTreeAsync(parts) is not { } tree)
        {
            return AccessDenial.NoRight;
        }

        var plan = tree.Create(parts.Folder);
        return plan.Value is { } create ? await CommitAsync(parts.Owner, create, inherits: true) : plan.Denial!;
    }

    /// <summary>Renames a folder if the old or the new name is in the shared namespace.</summary>
    public async ValueTask<Permitted<MailboxChanged>> RenameSharedAsync(string from, string to)
    {
        if (_namespace?.Contains(from) != true)
        {
            return OtherOwner;
        }

        if (await SplitAsync(from) is not { } old || await FindSharedAsync(old) is { Value: null }
            || await ReadTreeAsync(old) is not { } tree)
        {
            return AccessDenial.NotFound;
        }

        if (await SplitAsync(to) is not { Folder.Length: > 0 } renamed || renamed.Owner != old.Owner)
        {
            return OtherOwner;
        }

        var plan = tree.Rename(old.Folder, renamed.Folder);
        var changed = Done;
        foreach (var change in (plan.Value ?? []).TakeWhile(_ => changed.Outcome == ChangeOutcome.Done))
        {
            changed = await CommitAsync(old.Owner, change, inherits: true);
        }

        return plan.Denial is { } denial ? denial : changed;
    }

    /// <summary>A lesson counts as the owner's, so it needs the rights of the owner or of a member.</summary>
    private bool Teaches(FolderAccess? access) => services.Junk.Learns && RightsOf(access).Has(AccessRights.Member);

    private LessonKind LessonOf(FolderRole from, FolderRow to, int messages) =>
        Teaches(to.Access) ? LessonRules.OfCopy(from, LessonRules.RoleOf(to), messages) : LessonKind.None;

    /// <summary>
    /// Returns whether a copy deletes its messages, which a full mailbox may do too. Another user's Trash has extra
    /// room only for that user's own messages.
    /// </summary>
    private bool IsDeletion(MailboxId mailbox, FolderId from, FolderRow to) =>
        (OwnerOf(to.Access) == mailbox ? from != to.Id : OwnerOf(to.Access) == caller.Mailbox)
        && string.Equals(to.SpecialUse, SpecialUses.Trash, StringComparison.OrdinalIgnoreCase);

    private ValueTask<bool> HasRoomAsync(MailboxId mailbox, long octets, bool isToTrash) => octets == 0 ? new(true)
        : isToTrash ? services.Quotas.HasRoomInTrashAsync(mailbox, octets, CancellationToken.None)
        : services.Quotas.HasRoomAsync(mailbox, octets, CancellationToken.None);

    /// <param name="isAppend">The change adds the staged messages.</param>
    private async ValueTask<MailboxChanged> CommitStagedAsync(
        bool isAppend, Func<ImmutableArray<StoreOperation.InsertBody>, ValueTask<MailboxChanged>> commit)
    {
        var bodies = isAppend ? await Staged.FinishAsync() : [];
        MailboxChanged changed;
        try
        {
            changed = await commit(bodies);
        }
        catch (AskFailedException e) when (e.Why is not (AskFailure.NotHere or AskFailure.MailboxFull))
        {
            OnUnknownOutcome?.Invoke(e);
            changed = new(ChangeOutcome.Unknown);
        }

        if (isAppend)
        {
            Staged.Settle(changed.Outcome);
        }

        return changed;
    }

    /// <param name="inherits">The mailbox may have grants, which new folders take from their parents.</param>
    private async ValueTask<MailboxChanged> CommitAsync(MailboxId mailbox, MailboxChange change, bool inherits)
    {
        var changed = await services.Folders.ChangeAsync(mailbox, change, []);
        if (inherits && changed.Outcome == ChangeOutcome.Done && change is MailboxChange.CreateFolders create)
        {
            await services.SharedFolders.InheritAsync(mailbox, [.. create.Folders.Select(static made => made.Name)]);
        }

        return changed;
    }

    /// <summary>Returns null if the caller has no rights in that mailbox.</summary>
    private async ValueTask<SharedTree?> ReadTreeAsync(SharedName name) =>
        await services.Shares.ListReceivedAsync(caller.Account, name.Owner, ShareKind.Mailbox, ShareKind.Folder)
            is [{ AllowsImap: true }, ..] shares
        && await services.Folders.ListAsync(name.Owner, withCounts: false, CancellationToken.None) is { } folders
            ? new(folders, shares.ToDictionary(static share => share.Part, static share => share.Rights)) : null;
}
