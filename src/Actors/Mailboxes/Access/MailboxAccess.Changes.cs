using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Learning;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Actors.Mailboxes.Access;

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
    /// <param name="access">The access to the folder, or null for the mailbox that was opened at login.</param>
    /// <param name="inherits">New folders get the grants of their parents.</param>
    public async ValueTask<Permitted<MailboxChanged>> ChangeAsync(
        MailboxChange change, FolderAccess? access, bool inherits = false)
    {
        // The rest of the command must see this change, or the one that it conflicts with.
        _selected?.RequireSynchronization();
        if (change is MailboxChange.SetFlags set && Teaches(access))
        {
            change = set with { Lesson = LessonRules.OfFlags(set.Flags, set.Numbers.Length) };
        }

        if (AccessRules.Restrict(change, RightsOf(access)) is not { } allowed)
        {
            return AccessDenial.NoRight;
        }

        return await CommitAsync(OwnerOf(access), allowed, inherits && _hasGrants);
    }

    /// <summary>Appends the staged messages, or copies or moves stored ones. The quota is the target's.</summary>
    /// <param name="target">The access to the target folder.</param>
    /// <param name="route">Set if the messages are in the selected folder, which may be in another mailbox.</param>
    public async ValueTask<Permitted<MailboxChanged>> PutAsync(
        MailboxChange.Put put, FolderAccess? target, (FolderRole From, FolderRow To)? route)
    {
        _selected?.RequireSynchronization();
        var source = route is null ? null : ConfirmedSelection();
        if (AccessRules.Restrict(put, RightsOf(target)) is not MailboxChange.Put allowed)
        {
            return AccessDenial.NoRight;
        }

        var isMove = put.From is not null;
        if (isMove && !RightsOf(source).Has(AccessRules.Moving))
        {
            return AccessDenial.NoRight;
        }

        var from = OwnerOf(source);
        var to = OwnerOf(target);
        var needsRoom = !isMove || from != to;
        var octets = needsRoom ? put.Messages.Sum(static message => (long)message.Octets) : 0;
        var isToTrash = route is not null && IsDeletion(from, _selected!.Id, route.Value.To);
        if (!await HasRoomAsync(to, octets, isToTrash))
        {
            return new MailboxChanged(ChangeOutcome.OverQuota);
        }

        if (route is not null && from == to)
        {
            allowed = allowed with { Lesson = LessonOf(route.Value.From, route.Value.To, put.Messages.Length) };
        }

        return await CommitStagedAsync(isAppend: Staged.AreIn(put), bodies =>
        {
            if (isMove && from != to)
            {
                return MoveBetweenMailboxes.RunAsync(services.Folders, from, to, allowed);
            }

            return services.Folders.ChangeAsync(to, allowed, bodies);
        });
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
        if (plan.Value is null)
        {
            return plan.Denial!;
        }

        return await CommitAsync(parts.Owner, plan.Value, inherits: true);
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
        foreach (var change in plan.Value ?? [])
        {
            changed = await CommitAsync(old.Owner, change, inherits: true);
            if (changed.Outcome != ChangeOutcome.Done)
            {
                break;
            }
        }

        return plan.Denial is { } denial ? denial : changed;
    }

    /// <summary>
    /// Returns whether the caller's changes train the junk classifier. A lesson counts as the owner's, so it needs the
    /// rights of the owner or of a member.
    /// </summary>
    private bool Teaches(FolderAccess? access) => services.Junk.Learns && RightsOf(access).Has(AccessRights.Member);

    private LessonKind LessonOf(FolderRole from, FolderRow to, int messages) =>
        Teaches(to.Access) ? LessonRules.OfCopy(from, LessonRules.RoleOf(to), messages) : LessonKind.None;

    /// <summary>
    /// Returns whether a copy goes to Trash as the first step of a deletion, for which a full mailbox has extra room.
    /// The Trash must be that of the messages' mailbox or the caller's own, and not that of a third user.
    /// </summary>
    private bool IsDeletion(MailboxId mailbox, FolderId from, FolderRow to)
    {
        if (!string.Equals(to.SpecialUse, SpecialUses.Trash, StringComparison.OrdinalIgnoreCase))
        {
            return false;
        }

        var trashOwner = OwnerOf(to.Access);
        if (trashOwner == mailbox)
        {
            return from != to.Id;
        }

        return trashOwner == caller.Mailbox;
    }

    private ValueTask<bool> HasRoomAsync(MailboxId mailbox, long octets, bool isToTrash)
    {
        if (octets == 0)
        {
            return new(true);
        }

        if (isToTrash)
        {
            return services.Quotas.HasRoomInTrashAsync(mailbox, octets, CancellationToken.None);
        }

        return services.Quotas.HasRoomAsync(mailbox, octets, CancellationToken.None);
    }

    /// <summary>Runs a commit, which may include the staged messages, and settles those by its outcome.</summary>
    /// <param name="isAppend">The change adds the staged messages.</param>
    private async ValueTask<MailboxChanged> CommitStagedAsync(
        bool isAppend, Func<ImmutableArray<StoreOperation.InsertBody>, ValueTask<MailboxChanged>> commit)
    {
        ImmutableArray<StoreOperation.InsertBody> bodies = [];
        if (isAppend)
        {
            bodies = await Staged.FinishAsync();
        }

        MailboxChanged changed;
        try
        {
            changed = await commit(bodies);
        }
        catch (AskFailedException e) when (e.Why is not (AskFailure.NotHere or AskFailure.MailboxFull))
        {
            // The request may have reached the mailbox's actor, and so it may have been committed.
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
    private async ValueTask<SharedTree?> ReadTreeAsync(SharedName name)
    {
        var shares =
            await services.Shares.ListReceivedAsync(caller.Account, name.Owner, ShareKind.Mailbox, ShareKind.Folder);
        if (shares is not [{ AllowsImap: true }, ..])
        {
            return null;
        }

        var folders = await services.Folders.ListAsync(name.Owner, withCounts: false, CancellationToken.None);
        if (folders is null)
        {
            return null;
        }

        return new(folders, shares.ToDictionary(static share => share.Part, static share => share.Rights));
    }
}
