namespace MailCluster.Messages;

/// <summary>Presents a stored message to the MIME parser as a seekable stream that is read in pieces.</summary>
/// <param name="beforeRead">Receives the position before each read. It can throw to stop the parser.</param>
internal sealed class MessageStream(MessageText text, Action<long> beforeRead) : Stream
{
    public override bool CanRead => true;

    public override bool CanSeek => true;

    public override bool CanWrite => false;

    public override long Length => text.Length;

    public override long Position { get; set; }

    /// <summary>If the message has been deleted, the stream ends early.</summary>
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        beforeRead(Position);
        var count = Math.Max(await text.ReadAsync(Position, buffer).ConfigureAwait(false), 0);
        Position += count;
        return count;
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override int Read(byte[] buffer, int offset, int count) =>
        throw new NotSupportedException("Only asynchronous reads are supported.");

    public override long Seek(long offset, SeekOrigin origin) => Position = origin switch
    {
        SeekOrigin.Begin => offset,
        SeekOrigin.Current => Position + offset,
        _ => Length + offset,
    };

    public override void Flush()
    {
    }

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();
}
