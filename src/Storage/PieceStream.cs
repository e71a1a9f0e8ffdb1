namespace MailCluster.Storage;

/// <summary>
/// Presents content of a known length, which is produced in pieces on demand, as a stream. It can be read once, and
/// only asynchronously. It reports that it can seek, because TarWriter asks only such a stream for its length.
/// </summary>
/// <param name="pieces">Each piece needs to be valid only until the next is requested.</param>
internal sealed class PieceStream(long length, IAsyncEnumerable<ReadOnlyMemory<byte>> pieces) : Stream
{
    private IAsyncEnumerator<ReadOnlyMemory<byte>>? _pieces;
    private ReadOnlyMemory<byte> _rest;
    private long _position;

    public override bool CanRead => true;

    public override bool CanSeek => true;

    public override bool CanWrite => false;

    public override long Length => length;

    public override long Position
    {
        get => _position;
        set => _position = value == _position ? value : throw new NotSupportedException();
    }

    /// <exception cref="InvalidDataException">The pieces do not add up to the length.</exception>
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        _pieces ??= pieces.GetAsyncEnumerator(cancellationToken);
        while (_rest.IsEmpty && _position < length && await _pieces.MoveNextAsync().ConfigureAwait(false))
        {
            _rest = _pieces.Current;
        }

        if (_rest.Length > length - _position || (_rest.IsEmpty && _position < length))
        {
            throw new InvalidDataException($"The content does not have its recorded size of {length} bytes.");
        }

        var count = Math.Min(buffer.Length, _rest.Length);
        _rest[..count].CopyTo(buffer);
        _rest = _rest[count..];
        _position += count;
        return count;
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override async ValueTask DisposeAsync()
    {
        if (_pieces is not null)
        {
            await _pieces.DisposeAsync().ConfigureAwait(false);
        }

        await base.DisposeAsync().ConfigureAwait(false);
    }

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void Flush()
    {
    }

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();
}
