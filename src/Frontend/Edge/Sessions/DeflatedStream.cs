using System.IO.Compression;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>
/// A connection both of whose directions are compressed (RFC 4978). The compressor, a quarter of a megabyte, is held
/// while there is something to say: each flush ends at a whole octet, and whoever begins anew behind it refers to
/// nothing before. What the client says may refer to its last 32 KiB, so these stay.
/// </summary>
/// <param name="fault">The client's octets are no DEFLATE; its reads end as if they had been cancelled.</param>
internal sealed class DeflatedStream(Stream inner, Action fault) : Stream
{
    private readonly DeflateStream _input = new(inner, CompressionMode.Decompress, leaveOpen: true);
    private Compressor? _writing;
    private Compressor? _resting;

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <summary>The client pauses.</summary>
    public void Rest() => Interlocked.Exchange(ref _resting, null)?.Dispose();

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        try
        {
            return await _input.ReadAsync(buffer, cancellationToken).ConfigureAwait(false);
        }
        catch (InvalidDataException e)
        {
            fault();
            throw new OperationCanceledException("The client sent invalid DEFLATE data.", e);
        }
    }

    public override ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        _writing ??= Interlocked.Exchange(ref _resting, null) ?? new Compressor(inner);
        return _writing.Octets.WriteAsync(buffer, cancellationToken);
    }

    public override async Task FlushAsync(CancellationToken cancellationToken)
    {
        if (_writing is { } compressor)
        {
            await compressor.Octets.FlushAsync(cancellationToken).ConfigureAwait(false);
            _writing = null;
            Volatile.Write(ref _resting, compressor);
        }
    }

    public override void Flush()
    {
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    // Synchronous reads and writes would block a thread, so they are refused, as in DuplexPipeStream.
    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _input.Dispose();
            _writing?.Dispose();
            Rest();
        }

        base.Dispose(disposing);
    }

    /// <summary>Ends without the final block that would tell the client that nothing follows.</summary>
    private sealed class Compressor : IDisposable
    {
        private readonly Outlet _outlet;

        public Compressor(Stream inner)
        {
            _outlet = new Outlet(inner);
            Octets = new DeflateStream(_outlet, CompressionLevel.Fastest);
        }

        public DeflateStream Octets { get; }

        public void Dispose()
        {
            _outlet.Shut();
            Octets.Dispose();
        }
    }

    private sealed class Outlet(Stream inner) : MemoryStream
    {
        private bool _isShut;

        public void Shut() => _isShut = true;

        public override ValueTask WriteAsync(
            ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
            _isShut ? default : inner.WriteAsync(buffer, cancellationToken);

        public override Task FlushAsync(CancellationToken cancellationToken) =>
            _isShut ? Task.CompletedTask : inner.FlushAsync(cancellationToken);

        public override void Write(byte[] buffer, int offset, int count)
        {
        }

        public override void Write(ReadOnlySpan<byte> buffer)
        {
        }
    }
}
