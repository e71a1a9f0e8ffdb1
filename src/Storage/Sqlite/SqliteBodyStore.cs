using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Storage.Sqlite;

internal sealed class SqliteBodyStore(Readers readers, LeasedIds ids, RemovalStamps removals, RecentBodies recent)
    : IBodyStore
{
    private readonly BodyReadPool _pool = new();

    public BodyId NextId() => new(ids.Next());

    public ValueTask<int> ReadAsync(
        BodyId body, long offset, Memory<byte> destination, CancellationToken cancellationToken) =>
        recent.TryRead(body, offset, destination.Span, out var count)
            ? new(count) : ReadAsync(0, 0, body.Value, offset, destination, cancellationToken);

    public ValueTask ReadStagedAsync(
        BodyId body, long offset, Memory<byte> destination, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        return new(readers.Ask(
            database => BodyReader.ReadStaged(database, body.Value, offset, destination.Span), cancellationToken));
    }

    public ValueTask<bool> ExistsAsync(BodyId body, CancellationToken cancellationToken) =>
        new(readers.Ask(
            database =>
            {
                var find = database.Get("SELECT 1 FROM body WHERE id = ?");
                find.Bind(1, body.Value);
                var exists = find.Step();
                find.Reset();
                return exists;
            },
            cancellationToken));

    public ValueTask<int> ReadMessageAsync(
        MailboxId mailbox, MessageNumber number, BodyId body, Memory<byte> destination,
            CancellationToken cancellationToken) =>
        ReadAsync(mailbox.Value, number.Value, body.Value, 0, destination, cancellationToken);

    public ValueTask<int> ReadMessagesAsync(
        MailboxId mailbox, ReadOnlyMemory<MessageEntry> entries, Memory<byte> destination,
        CancellationToken cancellationToken)
    {
        var read = _pool.Rent();
        read.Set(mailbox.Value, entries, destination, cancellationToken);
        var task = new ValueTask<int>(read, read.Version);
        readers.Post(read);
        return task;
    }

    public ValueTask<int> ReadBeginningsAsync(
        ReadOnlyMemory<BodyBeginning> beginnings, Memory<byte> destination, CancellationToken cancellationToken) =>
        beginnings.Span is [var one] && recent.TryRead(one.Body, 0, destination.Span.Slice(one.Gap, one.Octets), out _)
            ? new(1)
            : new(readers.Ask(
                database => ReadBeginnings(database, beginnings.Span, destination.Span), cancellationToken));

    public ValueTask<int> ReadToSendAsync(
        ReadOnlyMemory<BodyBeginning> beginnings, Memory<byte> destination, CancellationToken cancellationToken) =>
        beginnings.Length == 1
            ? ReadBeginningsAsync(beginnings, destination, cancellationToken)
            : new(readers.AskAndContinue(
                database => BodyReader.ReadBeginnings(database, beginnings.Span, destination.Span), cancellationToken));

    public long RemovalStamp(MailboxId mailbox) => removals.Of(mailbox.Value);

    private int ReadBeginnings(Database database, ReadOnlySpan<BodyBeginning> beginnings, Span<byte> destination)
    {
        var count = BodyReader.ReadBeginnings(database, beginnings, destination);
        if (count == 1 && beginnings is [var one])
        {
            // The bytes are cached, because a client that opens a message fetches its header and parts one by one.
            recent.Keep(one.Body, destination.Slice(one.Gap, one.Octets), isWhole: false);
        }

        return count;
    }

    private ValueTask<int> ReadAsync(
        long mailbox, long number, long body, long offset, Memory<byte> destination,
            CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        var read = _pool.Rent();
        read.Set(mailbox, number, body, offset, destination, cancellationToken);
        var task = new ValueTask<int>(read, read.Version);
        readers.Post(read);
        return task;
    }
}
