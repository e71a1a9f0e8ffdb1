using System.Collections.Immutable;
using System.Diagnostics;
using Google.Protobuf;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Learning;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using Wire = MailCluster.Actors.Cluster.Wire;

namespace MailCluster.Actors.Mailboxes.Folders;

/// <summary>Converts mailbox changes to and from the format used between nodes (folders.proto).</summary>
internal static class ChangeWire
{
    public static Wire.FolderChange Write(
        MailboxChange change, ImmutableArray<StoreOperation.InsertBody> bodies) => change switch
    {
        MailboxChange.SetFlags set => new() { SetFlags = Write(set) },
        MailboxChange.Remove remove => new()
        {
            Remove = new()
            {
                Folder = remove.Folder.Value, Numbers = Write(remove.Numbers), Octets = remove.Octets,
                IsMove = remove.IsMove,
            },
        },
        MailboxChange.Put put => new() { Put = Write(put, bodies) },
        MailboxChange.CreateFolders create => new()
        {
            Create = new()
            {
                Names = { create.Folders.Select(static folder => folder.Name) },
                SpecialUses = { create.Folders.Select(static folder => folder.SpecialUse ?? "") },
                Subscriptions = { create.Subscriptions },
            },
        },
        MailboxChange.RenameFolders rename => new()
        {
            Rename = new()
            {
                Folders = { rename.Folders.Select(static each => each.Folder.Value) },
                Names = { rename.Folders.Select(static each => each.Name) },
            },
        },
        MailboxChange.DeleteFolder delete => new() { DeleteFolder = delete.Folder.Value },
        MailboxChange.Subscribe subscribe => new()
        {
            Subscribe = new() { Names = { subscribe.Names }, IsSubscribed = subscribe.IsSubscribed },
        },
        MailboxChange.SeeRecent see => new()
        {
            SeeRecent = new() { Folder = see.Folder.Value, UidNext = see.UidNext.Value },
        },
        MailboxChange.Import import => new() { Import = Write(import, bodies) },
        MailboxChange.EndImport end => new() { EndImport = end.Folder.Value },
        MailboxChange.AdoptUids adopt => new()
        {
            AdoptUids = new()
            {
                Folder = adopt.Folder.Value, UidValidity = adopt.UidValidity.Value, UidNext = adopt.UidNext.Value,
            },
        },
        MailboxChange.Renumber renumber => new()
        {
            Renumber = new()
            {
                Folder = renumber.Folder.Value,
                Numbers = Write(renumber.Numbers),
                Uids = { renumber.Uids.Select(static uid => uid.Value) },
            },
        },
        MailboxChange.Correct correct => new() { Correct = Write(correct) },
        MailboxChange.Batch batch => new() { Batch = Write(batch, bodies) },
        MailboxChange.DescribeFolder describe => new() { Describe = Write(describe) },
        _ => throw new UnreachableException(),
    };

    /// <summary>Returns null if a newer node has requested a change that this version does not know.</summary>
    public static (MailboxChange Change, ImmutableArray<StoreOperation.InsertBody> Bodies)? Read(
        Wire.FolderChange change) => change.ChangeCase switch
        {
            Wire.FolderChange.ChangeOneofCase.SetFlags => (Read(change.SetFlags), []),
            Wire.FolderChange.ChangeOneofCase.Remove => (new MailboxChange.Remove(
                new(change.Remove.Folder), Read(change.Remove.Numbers), change.Remove.Octets)
            {
                IsMove = change.Remove.IsMove,
            }, []),
            Wire.FolderChange.ChangeOneofCase.Put => (Read(change.Put), BodiesOf(change.Put.Messages)),
            Wire.FolderChange.ChangeOneofCase.Create => (new MailboxChange.CreateFolders(
                [.. change.Create.Names.Zip(change.Create.SpecialUses, static (name, use) =>
                    new NewFolder(name, use.Length > 0 ? use : null))])
            {
                Subscriptions = [.. change.Create.Subscriptions],
            }, []),
            Wire.FolderChange.ChangeOneofCase.Rename => (new MailboxChange.RenameFolders(
                [.. change.Rename.Folders.Zip(change.Rename.Names, static (folder, name) =>
                    (new FolderId(folder), name))]), []),
            Wire.FolderChange.ChangeOneofCase.DeleteFolder =>
                (new MailboxChange.DeleteFolder(new(change.DeleteFolder)), []),
            Wire.FolderChange.ChangeOneofCase.Subscribe => (new MailboxChange.Subscribe(
                [.. change.Subscribe.Names], change.Subscribe.IsSubscribed), []),
            Wire.FolderChange.ChangeOneofCase.SeeRecent => (new MailboxChange.SeeRecent(
                new(change.SeeRecent.Folder), new Uid(change.SeeRecent.UidNext)), []),
            Wire.FolderChange.ChangeOneofCase.Import => (Read(change.Import), BodiesOf(change.Import.Put.Messages)),
            Wire.FolderChange.ChangeOneofCase.EndImport => (new MailboxChange.EndImport(new(change.EndImport)), []),
            Wire.FolderChange.ChangeOneofCase.AdoptUids => (new MailboxChange.AdoptUids(
                new(change.AdoptUids.Folder), new(change.AdoptUids.UidValidity), new(change.AdoptUids.UidNext)), []),
            Wire.FolderChange.ChangeOneofCase.Renumber => (new MailboxChange.Renumber(
                new(change.Renumber.Folder), Read(change.Renumber.Numbers),
                [.. change.Renumber.Uids.Select(static uid => new Uid(uid))]), []),
            Wire.FolderChange.ChangeOneofCase.Correct => (Read(change.Correct), []),
            Wire.FolderChange.ChangeOneofCase.Batch when Read(change.Batch) is { } batch =>
                (batch, BodiesOf(change.Batch.Bodies)),
            Wire.FolderChange.ChangeOneofCase.Describe => (new MailboxChange.DescribeFolder(
                new(change.Describe.Folder), change.Describe.HasSpecialUse ? change.Describe.SpecialUse : null,
                change.Describe.HasSortOrder ? change.Describe.SortOrder : null), []),
            _ => null,
        };

    public static Wire.MailboxChangeEnded Write(MailboxChanged changed) => new()
    {
        Outcome = (uint)changed.Outcome,
        Modseq = changed.ModSeq.Value,
        UidValidity = changed.UidValidity.Value,
        FirstUid = changed.FirstUid.Value,
        HasSubscribed = changed.HasSubscribed,
        FolderVersion = changed.FolderVersion,
    };

    public static MailboxChanged Read(Wire.MailboxChangeEnded ended) => new(
        (ChangeOutcome)ended.Outcome, new ModSeq(ended.Modseq), new UidValidity(ended.UidValidity),
        new Uid(ended.FirstUid))
    {
        HasSubscribed = ended.HasSubscribed,
        FolderVersion = ended.FolderVersion,
    };

    private static Wire.ChangeBatch Write(MailboxChange.Batch batch, ImmutableArray<StoreOperation.InsertBody> bodies)
    {
        var written = new Wire.ChangeBatch { Changes = { batch.Changes.Select(static change => Write(change, [])) } };
        written.Bodies.AddRange(bodies.Select(static body => new Wire.PutMessage
        {
            Body = body.Body.Value,
            Octets = (uint)body.Octets,
            Head = UnsafeByteOperations.UnsafeWrap(body.Head),
            Chunks = body.Chunks,
        }));
        if (batch.Condition is { } condition)
        {
            (written.UnchangedSince, written.Impact) = (condition.Since.Value, (uint)condition.Impact);
        }

        if (batch.Condition?.FolderVersion is { } version)
        {
            written.FolderVersion = version;
        }

        return written;
    }

    private static MailboxChange.Batch? Read(Wire.ChangeBatch batch)
    {
        ImmutableArray<MailboxChange> changes =
            [.. batch.Changes.Select(static change => Read(change)?.Change).OfType<MailboxChange>()];
        var condition = new ChangeCondition(new(batch.UnchangedSince), (WriteImpact)batch.Impact)
        {
            FolderVersion = batch.HasFolderVersion ? batch.FolderVersion : null,
        };
        return changes.Length < batch.Changes.Count ? null : new(changes, batch.HasUnchangedSince ? condition : null);
    }

    private static Wire.CorrectMessages Write(MailboxChange.Correct correct) => new()
    {
        Folder = correct.Folder.Value,
        Numbers = Write([.. correct.Messages.Select(static each => each.Number)]),
        InternalDateMilliseconds = { correct.Messages.Select(static each => each.InternalDate) },
        UniqueIds = { correct.Messages.Select(static each => each.UniqueId ?? "") },
    };

    private static MailboxChange.Correct Read(Wire.CorrectMessages correct) => new(
        new(correct.Folder),
        [.. Read(correct.Numbers).Zip(correct.InternalDateMilliseconds, correct.UniqueIds).Select(static each =>
            new MessageCorrection(each.First, each.Second, each.Third.Length > 0 ? each.Third : null))]);

    private static Wire.DescribeFolder Write(MailboxChange.DescribeFolder describe)
    {
        var written = new Wire.DescribeFolder { Folder = describe.Folder.Value };
        if (describe.SpecialUse is { } use)
        {
            written.SpecialUse = use;
        }

        if (describe.SortOrder is { } order)
        {
            written.SortOrder = order;
        }

        return written;
    }

    private static Wire.ImportIntoFolder Write(
        MailboxChange.Import import, ImmutableArray<StoreOperation.InsertBody> bodies)
    {
        var written = new Wire.ImportIntoFolder
        {
            Put = Write(new MailboxChange.Put(import.Folder, [import.Message]), bodies),
            Key = import.Key,
            UidValidity = import.UidValidity.Value,
            Uid = import.Uid.Value,
        };
        if (import.UniqueId is { } uniqueId)
        {
            written.UniqueId = uniqueId;
        }

        if (import.Note is { } note)
        {
            written.Note = note;
        }

        if (import.Before is { } before)
        {
            written.FormerKey = before.Key;
            (written.Put.From, written.Put.Moved) = (before.Folder.Value, Write([before.Number]));
        }

        return written;
    }

    private static MailboxChange.Import Read(Wire.ImportIntoFolder import)
    {
        var put = Read(import.Put);
        return new(
            put.Folder, put.Messages[0], import.Key, import.HasUniqueId ? import.UniqueId : null,
            new UidValidity(import.UidValidity), new Uid(import.Uid))
        {
            Note = import.HasNote ? import.Note : null,
            Before = put is { From: { } from, Moved: [var number] } ? new(from, number, import.FormerKey) : null,
        };
    }

    private static Wire.SetFlags Write(MailboxChange.SetFlags set)
    {
        var written = new Wire.SetFlags
        {
            Folder = set.Folder.Value,
            Numbers = Write(set.Numbers),
            Lesson = (uint)set.Lesson,
            Removed = (uint)set.Flags.Removed,
            Added = (uint)set.Flags.Added,
            RemovesKeywords = set.Flags.RemovesKeywords,
            KeywordsRemoved = { set.Flags.KeywordsRemoved },
            KeywordsAdded = { set.Flags.KeywordsAdded },
        };
        if (set.UnchangedSince is { } since)
        {
            written.UnchangedSince = since.Value;
        }

        return written;
    }

    private static MailboxChange.SetFlags Read(Wire.SetFlags set) => new(
        new(set.Folder), Read(set.Numbers),
        new FlagChange(
            (MessageAttributes)set.Removed, (MessageAttributes)set.Added, set.RemovesKeywords,
            [.. set.KeywordsRemoved], [.. set.KeywordsAdded]),
        set.HasUnchangedSince ? new ModSeq(set.UnchangedSince) : null)
    {
        Lesson = (LessonKind)set.Lesson,
    };

    private static Wire.PutMessages Write(
        MailboxChange.Put put, ImmutableArray<StoreOperation.InsertBody> bodies)
    {
        var written = new Wire.PutMessages
        {
            Folder = put.Folder.Value,
            Lesson = put.Lesson == LessonKind.Retraction ? 0 : (uint)put.Lesson,
            IsRetraction = put.Lesson == LessonKind.Retraction,
            Restored = put.Restored.IsEmpty ? null : Write(put.Restored),
            Messages =
            {
                put.Messages.Select(static message => new Wire.PutMessage
                {
                    Body = message.Body.Value,
                    Octets = message.Octets,
                    WireOctets = message.WireOctets,
                    Traits = (int)message.Traits,
                    InternalDateMilliseconds = message.InternalDate,
                    Flags = (uint)message.Flags,
                    Keywords = { message.Keywords },
                }),
            },
        };
        if (put.From is { } from)
        {
            (written.From, written.Moved) = (from.Value, Write(put.Moved));
        }

        for (var i = 0; i < bodies.Length; i++)
        {
            written.Messages[i].Head = UnsafeByteOperations.UnsafeWrap(bodies[i].Head);
            written.Messages[i].Chunks = bodies[i].Chunks;
        }

        return written;
    }

    private static MailboxChange.Put Read(Wire.PutMessages put) => new(
        new(put.Folder),
        [.. put.Messages.Select(static message => new PutMessage(
            new(message.Body), message.Octets, message.WireOctets, (MessageTraits)message.Traits,
            message.InternalDateMilliseconds, (MessageAttributes)message.Flags, [.. message.Keywords]))],
        put.From == 0 ? null : new FolderId(put.From),
        put.From == 0 ? default : Read(put.Moved))
    {
        Restored = Read(put.Restored),
        Lesson = put.IsRetraction ? LessonKind.Retraction : (LessonKind)put.Lesson,
    };

    private static ImmutableArray<StoreOperation.InsertBody> BodiesOf(IEnumerable<Wire.PutMessage> messages) =>
    [
        .. messages.Where(static message => message.HasHead)
            .Select(static message => new StoreOperation.InsertBody(
                new(message.Body), message.Head.Memory, message.Octets, message.Chunks)),
    ];

    public static Wire.MessageNumbers Write(ImmutableArray<MessageNumber> numbers)
    {
        var written = new Wire.MessageNumbers();
        var last = 0L;
        foreach (var number in numbers)
        {
            written.Steps.Add(number.Value - last);
            last = number.Value;
        }

        return written;
    }

    public static ImmutableArray<MessageNumber> Read(Wire.MessageNumbers? numbers)
    {
        var read = ImmutableArray.CreateBuilder<MessageNumber>(numbers?.Steps.Count ?? 0);
        var last = 0L;
        foreach (var step in numbers?.Steps ?? [])
        {
            last += step;
            read.Add(new MessageNumber(last));
        }

        return read.MoveToImmutable();
    }
}
