using MailCluster.Actors.Storage;

namespace MailCluster.Storage.Postgres;

internal enum TargetKind
{
    Mailbox,
    SpoolRow,
    Body,
    Destination,
}

/// <summary>An object whose writes must commit in the order in which they were queued.</summary>
internal readonly record struct WriteTarget(TargetKind Kind, long Id)
{
    public static WriteTarget[] AllOf(CommitUnit unit) => unit.FenceOf is { } mailbox
        ? [new(TargetKind.Mailbox, mailbox.Value)]
        : [.. unit.Operations.Select(Of).OfType<WriteTarget>().Distinct()];

    private static WriteTarget? Of(StoreOperation operation) => operation switch
    {
        IFolderWrite write => new(TargetKind.Mailbox, write.Mailbox.Value),
        StoreOperation.RecordImport import => new(TargetKind.Mailbox, import.Mailbox.Value),
        StoreOperation.ForgetImport forget => new(TargetKind.Mailbox, forget.Mailbox.Value),
        StoreOperation.WriteCollections write => new(TargetKind.Mailbox, write.Mailbox.Value),
        StoreOperation.MarkWarned mark => new(TargetKind.Mailbox, mark.Mailbox.Value),
        StoreOperation.RearmWarning rearm => new(TargetKind.Mailbox, rearm.Mailbox.Value),
        StoreOperation.RaiseOldest raise => new(TargetKind.Mailbox, raise.Mailbox.Value),
        StoreOperation.RecordSieveMarks marks => new(TargetKind.Mailbox, marks.Mailbox.Value),
        StoreOperation.RecordLessons lessons => new(TargetKind.Mailbox, lessons.Mailbox.Value),
        StoreOperation.InsertBody body => new(TargetKind.Body, body.Body.Value),
        StoreOperation.StageChunk chunk => new(TargetKind.Body, chunk.Body.Value),
        StoreOperation.DiscardStaged discard => new(TargetKind.Body, discard.Body.Value),
        StoreOperation.InsertSpool spooled => new(TargetKind.SpoolRow, spooled.Row.Id.Value),
        StoreOperation.TakeSpooled taken => new(TargetKind.SpoolRow, taken.Id.Value),
        StoreOperation.DeferSpooled deferred => new(TargetKind.SpoolRow, deferred.Id.Value),
        StoreOperation.MarkSpooled marked => new(TargetKind.SpoolRow, marked.Id.Value),
        StoreOperation.NoteTrouble noted => OfDestination(noted.Trouble.Domain),
        StoreOperation.ClearTrouble cleared => OfDestination(cleared.Domain),
        _ => null,
    };

    private static WriteTarget OfDestination(string domain) =>
        new(TargetKind.Destination, domain.GetHashCode(StringComparison.Ordinal));
}
