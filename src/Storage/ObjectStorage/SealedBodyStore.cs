using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Storage.ColdMail;
using MailCluster.Storage.Repair;
using MailCluster.Storage.Secrets;
using Microsoft.Extensions.Logging;

namespace MailCluster.Storage.ObjectStorage;

/// <summary>An engine's own body store has found a sealed row, which it cannot read.</summary>
internal sealed class SealedRowException() : Exception("The body is sealed.");

/// <summary>
/// The body store of both engines. It passes every read to the engine's own store until sealing is configured or a
/// sealed body is found. From then on, <see cref="BodyRowReader"/> reads all bodies.
/// </summary>
/// <param name="plain">On PostgreSQL, where another node may start sealing, it throws for a sealed row.</param>
internal sealed class SealedBodyStore(
    IBodyStore plain, BodyRows rows, SecretProtector secrets, InlineSealer inline, TimeSpan unreferencedFor,
    TimeProvider time, ILogger log) : IBodyStore, ISealedBodies
{
    private volatile BodyRowReader? _reader;
    private volatile LocalStaging? _staging;

    public bool IsInUse => _reader is not null;

    /// <summary>In a cluster, other nodes may have sealed bodies that this one has never read.</summary>
    public bool MayHaveObjects => IsInUse || !rows.IsSqlite;

    public ILocalStaging? Staging => _staging;

    public BodyRows Rows => rows;

    public RunningDownloads Downloads { get; } = new(rows, unreferencedFor, time);

    public FailedReads FailedReads { get; } = new(rows.Engine, time, log);

    public SecretProtector Secrets => secrets;

    public InlineSealer Inline => inline;

    /// <summary>Using it switches all reads to it.</summary>
    public BodyRowReader Reader => _reader ?? StartReader();

    public void Use(FrameReader frames, LocalStaging? staging)
    {
        _reader = new(rows, frames, FailedReads, time, log);
        _staging = staging;
    }

    public BodyId NextId() => plain.NextId();

    public long RemovalStamp(MailboxId mailbox) => plain.RemovalStamp(mailbox);

    public ValueTask<bool> ExistsAsync(BodyId body, CancellationToken cancellationToken) =>
        plain.ExistsAsync(body, cancellationToken);

    public ValueTask<HashSet<BodyId>> FindPackedAsync(IEnumerable<BodyId> bodies, CancellationToken stop) =>
        PackLookup.FindAsync(rows.Engine, bodies, stop);

    public ValueTask<bool> RecordNoticeAsync(MailboxId mailbox, BodyId body, IReadOnlyList<MessageNumber> numbers) =>
        ServedNoticeRows.RecordAsync(rows.Engine, mailbox, body, numbers);

    ValueTask<bool> IBodyStore.TryHoldAsync(BodyId body, CancellationToken cancellationToken) =>
        Downloads.TryHoldAsync(body.Value, cancellationToken);

    public ValueTask<int> ReadAsync(
        BodyId body, long offset, Memory<byte> destination, CancellationToken cancellationToken)
    {
        Downloads.Note(body.Value, offset + destination.Length);
        return _reader?.ReadAsync(body.Value, offset, destination, cancellationToken) ?? OrSealedAsync(
            plain.ReadAsync(body, offset, destination, cancellationToken),
            (body, offset, destination, cancellationToken),
            static (store, read) => store.ReadAsync(read.body, read.offset, read.destination, read.cancellationToken));
    }

    public ValueTask<int> ReadMessageAsync(
        MailboxId mailbox, MessageNumber number, BodyId body, Memory<byte> destination,
        CancellationToken cancellationToken)
    {
        Downloads.Note(body.Value, destination.Length);
        return _reader?.ReadMessageAsync(mailbox, number, body, destination, cancellationToken) ?? OrSealedAsync(
            plain.ReadMessageAsync(mailbox, number, body, destination, cancellationToken),
            (mailbox, number, body, destination, cancellationToken),
            static (store, read) => store.ReadMessageAsync(
                read.mailbox, read.number, read.body, read.destination, read.cancellationToken));
    }

    public ValueTask<int> ReadMessagesAsync(
        MailboxId mailbox, ReadOnlyMemory<MessageEntry> entries, Memory<byte> destination,
        CancellationToken cancellationToken) =>
        IsInUse ? new(0) : plain.ReadMessagesAsync(mailbox, entries, destination, cancellationToken);

    public ValueTask<int> ReadBeginningsAsync(
        ReadOnlyMemory<BodyBeginning> beginnings, Memory<byte> destination, CancellationToken cancellationToken)
    {
        // A message that is too large for the read-ahead buffer is read alone, and its download begins here.
        if (beginnings.Span is [var only])
        {
            Downloads.Note(only.Body.Value, only.Octets);
        }

        return _reader?.ReadBeginningsAsync(beginnings, destination, cancellationToken) ?? OrSealedAsync(
            plain.ReadBeginningsAsync(beginnings, destination, cancellationToken),
            (beginnings, destination, cancellationToken),
            static (store, read) =>
                store.ReadBeginningsAsync(read.beginnings, read.destination, read.cancellationToken));
    }

    public ValueTask<int> ReadToSendAsync(
        ReadOnlyMemory<BodyBeginning> beginnings, Memory<byte> destination, CancellationToken cancellationToken) =>
        rows.IsSqlite && !IsInUse
            ? plain.ReadToSendAsync(beginnings, destination, cancellationToken)
            : ReadBeginningsAsync(beginnings, destination, cancellationToken);

    public async ValueTask ReadStagedAsync(
        BodyId body, long offset, Memory<byte> destination, CancellationToken cancellationToken)
    {
        if (_staging?.TryRead(body, offset, destination.Span) != true && (_reader is not { } reader
            || !await reader.TryReadStagedAsync(body.Value, offset, destination, cancellationToken)
                .ConfigureAwait(false)))
        {
            await plain.ReadStagedAsync(body, offset, destination, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Deletes this node's temporary files of messages that were never completed.</summary>
    public void DiscardAbandonedFiles() => _staging?.DiscardAbandoned();

    /// <summary>Gives up some abandoned writes, and deletes some frames that no body needs.</summary>
    /// <returns>True if there may be more.</returns>
    public async Task<bool> SweepAsync(CancellationToken cancellationToken) =>
        MayHaveObjects && await rows.Engine.WriteAsync(
            async session => await LooseObjects.ReleaseAbandonedAsync(session, time.GetUtcNow()).ConfigureAwait(false)
                | await LooseObjects.DeleteFramesAsync(session).ConfigureAwait(false),
            cancellationToken).ConfigureAwait(false);

    private BodyRowReader StartReader()
    {
        var reader = new BodyRowReader(rows, new(rows, new(secrets)), FailedReads, time, log);
        return Interlocked.CompareExchange(ref _reader, reader, null) ?? reader;
    }

    private ValueTask<int> OrSealedAsync<TRead>(
        ValueTask<int> reading, TRead read, Func<SealedBodyStore, TRead, ValueTask<int>> again) =>
        rows.IsSqlite ? reading : WatchAsync(reading, read, again);

    private async ValueTask<int> WatchAsync<TRead>(
        ValueTask<int> reading, TRead read, Func<SealedBodyStore, TRead, ValueTask<int>> again)
    {
        try
        {
            return await reading.ConfigureAwait(false);
        }
        catch (SealedRowException)
        {
            _ = Reader;
            return await again(this, read).ConfigureAwait(false);
        }
    }
}
