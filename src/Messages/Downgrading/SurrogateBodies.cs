using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Messages.Downgrading;

/// <summary>
/// Wraps the body store for a POP3 client that has not enabled UTF8. UTF-8 headers are downgraded to US-ASCII
/// (<see cref="AsciiHeader"/>); everything else is returned as stored. It supports one reader at a time.
/// </summary>
/// <param name="unmeasured">The surrogates whose header could not be read at the login.</param>
internal sealed class SurrogateBodies(IBodyStore bodies, HashSet<BodyId> surrogates, HashSet<BodyId> unmeasured)
    : IBodyStore, ISealedBodies
{
    private BodyId _body;
    private byte[] _header = [];
    private int _replaced;

    public bool IsInUse => bodies is ISealedBodies { IsInUse: true };

    public ILocalStaging? Staging => null;

    public BodyId NextId() => bodies.NextId();

    public ValueTask ReadStagedAsync(
        BodyId body, long offset, Memory<byte> destination, CancellationToken cancellationToken) =>
        bodies.ReadStagedAsync(body, offset, destination, cancellationToken);

    public ValueTask<bool> ExistsAsync(BodyId body, CancellationToken cancellationToken) =>
        bodies.ExistsAsync(body, cancellationToken);

    public ValueTask<bool> RecordNoticeAsync(MailboxId mailbox, BodyId body, IReadOnlyList<MessageNumber> numbers) =>
        bodies.RecordNoticeAsync(mailbox, body, numbers);

    public long RemovalStamp(MailboxId mailbox) => bodies.RemovalStamp(mailbox);

    public async ValueTask<int> ReadMessageAsync(
        MailboxId mailbox, MessageNumber number, BodyId body, Memory<byte> destination,
        CancellationToken cancellationToken)
    {
        var count = await bodies.ReadMessageAsync(mailbox, number, body, destination, cancellationToken);
        if (count < 0 || !surrogates.Contains(body))
        {
            return count;
        }

        if (unmeasured.Contains(body))
        {
            // The message would be cut off at the size that this session has listed.
            throw new StoreUnavailableException(FormattableString.Invariant(
                $"Message {body.Value:X} was unreadable when this POP3 session began. The next session can read it."));
        }

        return await ReadAsync(body, 0, destination, cancellationToken);
    }

    public async ValueTask<int> ReadAsync(
        BodyId body, long offset, Memory<byte> destination, CancellationToken cancellationToken)
    {
        if (!surrogates.Contains(body))
        {
            return await bodies.ReadAsync(body, offset, destination, cancellationToken);
        }

        if (_body != body)
        {
            var header = await StoredHeader.ReadAsync(bodies, body, cancellationToken);
            (_body, _header, _replaced) = (body, AsciiHeader.Of(header), header.Length);
        }

        var taken = (int)Math.Clamp(_header.Length - offset, 0, destination.Length);
        if (taken > 0)
        {
            _header.AsMemory((int)offset, taken).CopyTo(destination);
        }

        return taken == destination.Length ? taken : taken + await bodies.ReadAsync(
            body, offset + taken - _header.Length + _replaced, destination[taken..], cancellationToken);
    }

    /// <inheritdoc cref="ReadMessagesAsync"/>
    public ValueTask<int> ReadBeginningsAsync(
        ReadOnlyMemory<BodyBeginning> beginnings, Memory<byte> destination, CancellationToken cancellationToken) =>
        beginnings.ToArray().TakeWhile(each => !surrogates.Contains(each.Body)).Count() is > 0 and var count
            ? bodies.ReadBeginningsAsync(beginnings[..count], destination, cancellationToken) : new(0);

    /// <summary>Reads a batch of messages, stopping before the first one that must be downgraded.</summary>
    public ValueTask<int> ReadMessagesAsync(
        MailboxId mailbox, ReadOnlyMemory<MessageEntry> entries, Memory<byte> destination,
        CancellationToken cancellationToken)
    {
        var count = 0;
        while (count < entries.Length && !surrogates.Contains(entries.Span[count].Body))
        {
            count++;
        }

        return count == 0
            ? ValueTask.FromResult(0)
            : bodies.ReadMessagesAsync(mailbox, entries[..count], destination, cancellationToken);
    }
}
