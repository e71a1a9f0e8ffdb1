using MailCluster.Actors;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Migration.MailUploads;
using MailCluster.Shared;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage.Stores.Migration;

namespace MailCluster.Admin.Migration.ImportPasses;

/// <summary>Makes the changes of one request of a pass. Each change can be repeated safely.</summary>
/// <exception cref="AskFailedException">Thrown by any method if the mailbox cannot be changed now.</exception>
internal sealed class PassWriter(
    MailboxId mailbox, IFolderStore store, OpenFolders folders, ImportMarkStore marks, IAnnotationStore annotations,
    CancellationToken cancellationToken)
{
    /// <summary>A folder's own messages get new UIDs in one commit, which must not delay other mail for long.</summary>
    private const int ShiftedMax = 10_000;

    /// <summary>A move is worth a longer commit, because it cannot finish with other UIDs.</summary>
    private const int ShiftedInMoveMax = 100_000;

    /// <returns>The number of messages and folders that were changed.</returns>
    public async Task<int> ApplyAsync(PassChanges changes)
    {
        var changed = 0;
        foreach (var rename in changes.Renames ?? [])
        {
            changed += await RenameAsync(new FolderId(rename.Folder), FolderName.Normalize(rename.Name)) ? 1 : 0;
        }

        foreach (var names in (changes.Subscriptions ?? []).GroupBy(
            static each => each.IsSubscribed, static each => FolderName.Normalize(each.Name)))
        {
            await SendAsync(new MailboxChange.Subscribe([.. names], names.Key));
        }

        changed += await SetFlagsAsync(changes.Flags ?? []);
        foreach (var (move, placed) in await UnchangedAsync(
            changes.Moves ?? [], static move => (move.Message.Number, move.Message.ModSeq)))
        {
            changed += await MoveAsync(move, placed) ? 1 : 0;
        }

        changed += await DeleteAsync(changes.Deletions ?? []);
        foreach (var folder in changes.DeletedFolders ?? [])
        {
            changed += await DeleteAsync(new FolderId(folder)) ? 1 : 0;
        }

        foreach (var entry in changes.Metadata ?? [])
        {
            changed += await SetAsync(entry) ? 1 : 0;
        }

        // The notes come last. If they are lost, the next pass finds that both sides agree and writes them again.
        if (changes.Marks is { Count: > 0 } notes)
        {
            await marks.WriteAsync(
                mailbox,
                [.. notes.Select(static mark => new MarkWrite(mark.Key, mark.Note, mark.FormerKey, mark.Number))],
                cancellationToken);
        }

        return changed;
    }

    /// <returns>False if the folder cannot have these UIDs.</returns>
    public async Task<bool> KeepUidsAsync(SourceUids source, bool isMoving)
    {
        var shiftedMax = isMoving ? ShiftedInMoveMax : ShiftedMax;
        var (folder, validity) = (new FolderId(source.Folder), new UidValidity(source.UidValidity));
        var row = (await ListAsync()).FirstOrDefault(row => row.Id == folder);
        if (row is null || (row.UidValidity != validity && row.Counts!.Messages > shiftedMax)
            || await SendAsync(new MailboxChange.AdoptUids(folder, validity, new Uid(source.UidNext)))
                != ChangeOutcome.Done)
        {
            return false;
        }

        if (source.Numbers is not { Count: > 0 } numbers)
        {
            return true;
        }

        var order = new UidOrder(numbers.Zip(source.Uids!).DistinctBy(static pair => pair.First).ToDictionary(
            static pair => new MessageNumber(pair.First), static pair => new Uid(pair.Second)));
        return await RenumberAsync(folder, order);
    }

    /// <returns>The number of messages that were changed. A unique-id that another message has is left out.</returns>
    public async Task<int> CorrectAsync(PassCorrections corrections)
    {
        var folder = new FolderId(corrections.Folder);
        if (corrections.SpecialUse is { } use)
        {
            await SetUseAsync(folder, use);
        }

        var wanted = corrections.Messages.DistinctBy(static each => each.Number)
            .ToDictionary(static each => each.Number);
        string[] ids = [.. wanted.Values.Select(static each => each.UniqueId).OfType<string>()];
        HashSet<string?> used = [.. await marks.FindUsedIdsAsync(mailbox, ids, cancellationToken)];
        var before = await marks.FindAsync(mailbox, [.. wanted.Keys], cancellationToken);
        List<MessageCorrection> messages = [];
        foreach (var number in before.Where(each => each.Folder == folder).Select(each => each.Message.Number).Order())
        {
            var (_, arrived, id) = wanted[number.Value];
            messages.Add(new(number, arrived.ToUnixTimeMilliseconds(), used.Add(id) ? id : null));
        }

        if (messages.Count == 0)
        {
            return 0;
        }

        await SendAsync(new MailboxChange.Correct(folder, [.. messages]));
        var after = await marks.FindAsync(mailbox, [.. wanted.Keys], cancellationToken);
        return after.ExceptBy(before.Select(ValuesOf), ValuesOf).Count();

        static MessageCorrection ValuesOf(PlacedMessage placed) =>
            new(placed.Message.Number, placed.Message.InternalDate, placed.ForeignUniqueId);
    }

    private async Task SetUseAsync(FolderId folder, string use)
    {
        var all = await ListAsync();
        if (folder != FolderId.Inbox && all.Any(row => row.Id == folder))
        {
            var changes = all.Where(row => row.Id == folder || row.SpecialUse == use)
                .Select(row => new MailboxChange.DescribeFolder(row.Id, row.Id == folder ? use : "", null));
            await SendAsync(new MailboxChange.Batch([.. changes], null));
        }
    }

    private static MessageAttributes FlagsOf(ChangedFlags set) =>
        UploadHeaders.TryReadFlags(set.Flags, out var flags) ? flags : default;

    private async Task<bool> RenumberAsync(FolderId folder, UidOrder order)
    {
        if (await store.LoadAsync(mailbox, folder, cancellationToken) is not { } before)
        {
            return false;
        }

        var moved = order.OutOfOrder(before);
        foreach (var part in moved.Select(static message => message.Number).Chunk(PassOperations.ChangesMax))
        {
            if (await SendAsync(new MailboxChange.Renumber(folder, [.. part], [])) != ChangeOutcome.Done)
            {
                return false;
            }
        }

        if (await store.LoadAsync(mailbox, folder, cancellationToken) is not { } after)
        {
            return false;
        }

        foreach (var part in order.After(moved, before, after).Lowered(after).Chunk(PassOperations.ChangesMax))
        {
            var lower = new MailboxChange.Renumber(
                folder, [.. part.Select(static each => each.Number)], [.. part.Select(static each => each.Uid)]);
            if (await SendAsync(lower) != ChangeOutcome.Done)
            {
                return false;
            }
        }

        return true;
    }

    private async Task<bool> RenameAsync(FolderId folder, string name) =>
        folder != FolderId.Inbox && (await folders.FindAsync(mailbox, name, cancellationToken))?.Find(name) is null
        && await SendAsync(new MailboxChange.RenameFolders([(folder, name)])) == ChangeOutcome.Done;

    private async Task<bool> SetAsync(MetadataEntry entry)
    {
        var row = (await ListAsync()).FirstOrDefault(each => each.Id.Value == entry.Folder);
        return (row is not null || entry.Folder == 0) && entry.Value is not { Length: > Annotation.ValueOctetsMax }
            && Annotation.Normalize(entry.Name, isPrefix: false) is { } name && Annotation.IsWritable(name, row is null)
            && await annotations.WriteAsync(mailbox, row, [new(name, entry.Value)]) is { Outcome: ChangeOutcome.Done };
    }

    private async Task<int> SetFlagsAsync(IReadOnlyList<ChangedFlags> sets)
    {
        var changed = 0;
        foreach (var same in (await UnchangedAsync(sets, static set => (set.Number, set.ModSeq))).GroupBy(
            static each => (each.Placed.Folder, each.Change.Flags, string.Join(' ', each.Change.Keywords))))
        {
            var set = same.First().Change;
            var change = new MailboxChange.SetFlags(
                same.Key.Folder, [.. same.Select(static each => each.Placed.Message.Number)],
                new FlagChange(FlagChange.All, FlagsOf(set), RemovesKeywords: true, [], [.. set.Keywords]),
                new ModSeq(same.Max(static each => each.Change.ModSeq)));
            var outcome = await SendAsync(change);
            if (outcome == ChangeOutcome.LimitReached)
            {
                outcome = await SendAsync(
                    change with { Flags = change.Flags with { RemovesKeywords = false, KeywordsAdded = [] } });
            }

            changed += outcome == ChangeOutcome.Done ? change.Numbers.Length : 0;
        }

        return changed;
    }

    private async Task<bool> MoveAsync(MovedMessage move, PlacedMessage placed)
    {
        var message = placed.Message;
        var change = new MailboxChange.Import(
            new FolderId(move.Folder),
            new PutMessage(
                message.Body, message.Octets, message.WireOctets, message.Traits, message.InternalDate,
                FlagsOf(move.Message), [.. move.Message.Keywords]),
            move.Mark.Key, move.UniqueId, new UidValidity(move.UidValidity), new Uid(move.Uid))
        {
            Note = move.Mark.Note,
            Before = new(placed.Folder, message.Number, move.Mark.FormerKey!),
        };
        var outcome = await SendAsync(change);
        if (outcome == ChangeOutcome.LimitReached)
        {
            change = change with { Message = change.Message with { Keywords = [] } };
            outcome = await SendAsync(change);
        }

        // A message that returns to INBOX may have had the same unique-id before.
        return (outcome != ChangeOutcome.Done && change.UniqueId is not null
            ? await SendAsync(change with { UniqueId = null }) : outcome) == ChangeOutcome.Done;
    }

    /// <summary>The keys are forgotten, so that a message is imported again if it reappears at the source.</summary>
    private async Task<int> DeleteAsync(IReadOnlyList<DeletedMessage> deletions)
    {
        var changed = 0;
        foreach (var same in (await UnchangedAsync(deletions, static each => (each.Number, each.ModSeq)))
            .GroupBy(static each => each.Placed.Folder))
        {
            var remove = MailboxChange.Remove.Of(
                same.Key,
                [.. same.Select(static each => each.Placed.Message).OrderBy(static message => message.Number)]);
            if (await SendAsync(remove) == ChangeOutcome.Done)
            {
                await marks.WriteAsync(
                    mailbox, [.. same.Select(static each => new MarkWrite(each.Change.Key))],
                    CancellationToken.None);
                changed += remove.Numbers.Length;
            }
        }

        return changed;
    }

    private async Task<bool> DeleteAsync(FolderId folder)
    {
        var all = await ListAsync();
        if (folder == FolderId.Inbox
            || all.FirstOrDefault(row => row.Id == folder) is not { SpecialUse: null, Counts.Messages: 0 } found
            || all.Any(row => FolderName.IsBelow(row.Name, found.Name))
            || await SendAsync(new MailboxChange.DeleteFolder(folder)) != ChangeOutcome.Done)
        {
            return false;
        }

        await SendAsync(new MailboxChange.Subscribe([found.Name], IsSubscribed: false));
        return true;
    }

    /// <summary>Returns the changes whose messages are still as the importer has seen them, in order.</summary>
    private async Task<List<(T Change, PlacedMessage Placed)>> UnchangedAsync<T>(
        IReadOnlyList<T> changes, Func<T, (long Number, long ModSeq)> version)
    {
        var found = (changes.Count == 0 ? [] : await marks.FindAsync(
            mailbox, [.. changes.Select(change => version(change).Number)], cancellationToken))
            .ToDictionary(static placed => (placed.Message.Number.Value, placed.Message.ModSeq.Value));
        return
        [
            .. changes.DistinctBy(version).Where(change => found.ContainsKey(version(change)))
                .Select(change => (change, found[version(change)])),
        ];
    }

    private async Task<IReadOnlyList<FolderRow>> ListAsync() =>
        (await store.ListAsync(mailbox, withCounts: true, cancellationToken))?.Folders ?? [];

    private async Task<ChangeOutcome> SendAsync(MailboxChange change)
    {
        var outcome = (await folders.ChangeAsync(mailbox, change, [])).Outcome;
        return outcome is ChangeOutcome.Unavailable or ChangeOutcome.Unknown
            ? throw new AskFailedException(AskFailure.Failed) : outcome;
    }
}
