using System.IO.Compression;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>
/// Compresses both directions of a connection (RFC 4978). The compressor takes 256 KiB, so it is released while the
/// client is idle. That is safe because each flush ends on a byte boundary, and a new compressor refers to no earlier
/// data. The decompressor is kept, because the client may refer to its last 32 KiB.
/// </summary>
/// <param name="fault">Called if the client sends invalid DEFLATE data. The read then ends as if cancelled.</param>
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

    /// <summary>Releases the compressor while the client is idle.</summary>
    public void ReleaseIdleBuffers() => Interlocked.Exchange(ref _resting, null)?.Dispose();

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
            ReleaseIdleBuffers();
        }

        base.Dispose(disposing);
    }

    /// <summary>
    /// A compressor that can be disposed without sending the final block, which would end the stream.
    /// </summary>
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
