using MailCluster.Actors;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Migration.MailUploads;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Migration;

namespace MailCluster.Admin.Migration.ImportPasses;

/// <summary>
/// Lets a later pass of an import see what earlier passes stored, and apply the changes at the source. The importer
/// decides what to change. Like uploads, this is only for the host.
/// </summary>
internal sealed class PassOperations(
    CallerDirectory lookup, IMailStore store, OpenFolders folders, ImportMarkStore marks, MoveStore moveStore,
    IAnnotationStore annotations, AuditLog auditLog)
{
    public const int ChangesMax = 1000;

    private const int MarksPerPage = 5000;

    private static readonly Refusal Unavailable =
        new(RefusalKind.Unavailable, "The mailbox cannot be changed now", "Try again.");

    public Task<Outcome<PassFolders>> ListFoldersAsync(
        Caller caller, string address, CancellationToken cancellationToken) =>
        lookup.Mailbox(caller, Permission.ChangeHost, address, cancellationToken).RunAsync<PassFolders>(async user =>
        {
            if (await folders.ListAsync(user.Id.Mailbox, withCounts: true, cancellationToken) is not { } all)
            {
                return Refusal.NotFound("mailbox", address);
            }

            var subscribed = all.Subscribed.ToHashSet(StringComparer.Ordinal);
            var views = all.Folders.Select(row => new PassFolder(
                row.Id.Value, row.Name, row.SpecialUse, row.UidValidity.Value, row.UidNext.Value,
                subscribed.Contains(row.Name), IsUnopened: row.RecentFrom.Value == 0, row.Counts!.Messages,
                row.Counts.Octets));
            var isInUse = await IsInUseAsync(user, cancellationToken);
            return new PassFolders([.. views], IsMoveFinished(user), isInUse, user.Allows(MailboxAction.Overwrite));
        });

    public Task<Outcome<MarkPage>> ListMarksAsync(
        Caller caller, string address, string? after, CancellationToken cancellationToken) =>
        lookup.Mailbox(caller, Permission.ChangeHost, address, cancellationToken).RunAsync<MarkPage>(async user =>
        {
            if (after?.Any(char.IsControl) == true)
            {
                return PageRequest.InvalidAfter;
            }

            var rows = await marks.ListAsync(user.Id.Mailbox, after ?? "", MarksPerPage, cancellationToken);
            MarkView[] items =
            [
                .. rows.GroupBy(static row => (row.Key, row.Note), static row => row.Message).Select(static mark =>
                    new MarkView(mark.Key.Key, mark.Key.Note, [.. mark.OfType<PlacedMessage>().Select(ViewOf)])),
            ];
            return new MarkPage(items, items.Length == MarksPerPage ? items[^1].Key : null);
        });

    public Task<Outcome<PassResult>> ChangeAsync(
        Caller caller, string address, PassChanges changes, CancellationToken cancellationToken) =>
        lookup.Mailbox(caller, Permission.ChangeHost, address, cancellationToken).RunAsync<PassResult>(async user =>
        {
            if (FaultOf(changes) is { } fault)
            {
                return Refusal.Invalid("The list of changes", fault);
            }

            var deletions = (changes.Deletions?.Count ?? 0) + (changes.DeletedFolders?.Count ?? 0);
            if (deletions > 0 && IsMoveFinished(user))
            {
                return Refusal.Conflict("The move is finished", "The old server no longer decides what is deleted.");
            }

            using var audit = caller.Audit("mailbox.pass", user);
            if (deletions > 0)
            {
                audit.Set("deletions", null, deletions);
            }

            await auditLog.RecordAsync(audit, cancellationToken);
            try
            {
                var writer = new PassWriter(
                    user.Id.Mailbox, store.Folders, folders, marks, annotations, cancellationToken);
                return new PassResult(await writer.ApplyAsync(changes));
            }
            catch (AskFailedException)
            {
                return Unavailable;
            }
        });

    public Task<Outcome<UidResult>> KeepUidsAsync(
        Caller caller, string address, SourceUids uids, CancellationToken cancellationToken) =>
        lookup.Mailbox(caller, Permission.ChangeHost, address, cancellationToken).RunAsync<UidResult>(async user =>
        {
            if (!IsValid(uids))
            {
                return Refusal.Invalid("The list of UIDs", "A value is out of range, or a message has no UID.");
            }

            using var audit = caller.Audit("mailbox.pass", user);
            await auditLog.RecordAsync(audit, cancellationToken);
            try
            {
                var writer = new PassWriter(
                    user.Id.Mailbox, store.Folders, folders, marks, annotations, cancellationToken);
                return new UidResult(await writer.KeepUidsAsync(uids, user.Allows(MailboxAction.Overwrite)));
            }
            catch (AskFailedException)
            {
                return Unavailable;
            }
        });

    public Task<Outcome<PassResult>> CorrectAsync(
        Caller caller, string address, PassCorrections corrections, CancellationToken cancellationToken) =>
        lookup.Mailbox(caller, Permission.ChangeHost, address, cancellationToken).RunAsync<PassResult>(async user =>
        {
            if (!IsValid(corrections))
            {
                return Refusal.Invalid("The list of corrections", "It is too long, or a value is not valid.");
            }

            if (!user.Allows(MailboxAction.Overwrite))
            {
                return Refusal.Conflict("The user is not moving here", "Clients rely on the present values.");
            }

            using var audit = caller.Audit("mailbox.pass", user);
            await auditLog.RecordAsync(audit, cancellationToken);
            try
            {
                var writer = new PassWriter(
                    user.Id.Mailbox, store.Folders, folders, marks, annotations, cancellationToken);
                return new PassResult(await writer.CorrectAsync(corrections));
            }
            catch (AskFailedException)
            {
                return Unavailable;
            }
        });

    private static bool IsMoveFinished(AccountRecord user) => user.Move == MoveState.Finished;

    public static MarkedMessage ViewOf(PlacedMessage placed) => new(
        placed.Folder.Value, placed.Message.Number.Value, placed.Message.Uid.Value, placed.Message.ModSeq.Value,
        UploadHeaders.Write(placed.Message.Flags), placed.Keywords,
        DateTimeOffset.FromUnixTimeMilliseconds(placed.Message.InternalDate), placed.ForeignUniqueId);

    private static string? FaultOf(PassChanges changes)
    {
        var moves = changes.Moves ?? [];
        int?[] counts =
        [
            changes.Renames?.Count, changes.Subscriptions?.Count, changes.Flags?.Count, moves.Count,
            changes.Deletions?.Count, changes.DeletedFolders?.Count, changes.Marks?.Count, changes.Metadata?.Count,
        ];
        if (counts.Any(static count => count > ChangesMax))
        {
            return $"Send at most {ChangesMax} changes of each kind.";
        }

        var names = (changes.Renames ?? []).Select(static rename => rename.Name)
            .Concat((changes.Subscriptions ?? []).Select(static subscription => subscription.Name));
        if (!names.All(FolderName.IsValid))
        {
            return "A folder name is not valid.";
        }

        var flags = (changes.Flags ?? []).Concat(moves.Select(static move => move.Message));
        if (!flags.All(IsValid))
        {
            return "A flag or keyword is not valid.";
        }

        var keys = (changes.Marks ?? []).Concat(moves.Select(static move => move.Mark))
            .Concat((changes.Deletions ?? []).Select(static deletion => new ChangedMark(deletion.Key)));
        if (!keys.All(IsValid))
        {
            return "A key or note is not valid.";
        }

        if (!moves.All(IsValid))
        {
            return "A move has no former key, or its UID or unique-id is not valid.";
        }

        return null;
    }

    private static bool IsValid(ChangedFlags set) =>
        UploadHeaders.TryReadFlags(set.Flags, out _) && set.Keywords.All(UploadHeaders.IsKeyword);

    private static bool IsValid(ChangedMark mark) =>
        UploadHeaders.IsKey(mark.Key)
        && UploadHeaders.IsKey(mark.FormerKey ?? mark.Key)
        && UploadHeaders.IsNote(mark.Note);

    private static bool IsValid(MovedMessage move) =>
        move.Mark.FormerKey is not null && move.Uid <= ForeignUid.Most && IsAbsentOrValid(move.UniqueId);

    private static bool IsValid(SourceUids uids)
    {
        var isFolderInRange = uids.UidValidity != 0 && uids.UidNext <= ForeignUid.Most;
        var hasUidForEachMessage = uids.Numbers?.Count == uids.Uids?.Count;
        var areUidsInRange = (uids.Uids ?? []).All(static uid => uid is > 0 and < ForeignUid.OwnFrom);
        return isFolderInRange && hasUidForEachMessage && areUidsInRange;
    }

    private static bool IsValid(PassCorrections corrections) =>
        corrections.Messages.Count <= ChangesMax
        && corrections.Messages.All(static each => IsAbsentOrValid(each.UniqueId))
        && (corrections.SpecialUse is null || SpecialUses.All.Contains(corrections.SpecialUse));

    private static bool IsAbsentOrValid(string? uniqueId) => uniqueId is null || ForeignUniqueId.IsValid(uniqueId);

    private async Task<bool> IsInUseAsync(AccountRecord user, CancellationToken cancellationToken)
    {
        if (IsMoveFinished(user))
        {
            return true;
        }

        var active = await moveStore.FilterActiveAsync([user.Id.Value], cancellationToken);
        return !active.IsEmpty;
    }
}
