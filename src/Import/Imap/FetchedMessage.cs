using Microsoft.Win32.SafeHandles;

namespace MailCluster.Import.Imap;

/// <summary>A downloaded message, held in memory or in an unlinked temporary file that Dispose closes.</summary>
internal sealed class FetchedMessage : IDisposable
{
    private readonly byte[]? _memory;
    private readonly SafeFileHandle? _file;

    public FetchedMessage(byte[] octets) => (_memory, Octets) = (octets, octets.Length);

    public FetchedMessage()
    {
        var path = Path.Combine(Path.GetTempPath(), Path.GetRandomFileName());
        _file = File.OpenHandle(path, FileMode.CreateNew, FileAccess.ReadWrite, FileShare.Delete);
        File.Delete(path);
    }

    public long Octets { get; private set; }

    public void Dispose() => _file?.Dispose();

    /// <summary>Opens the message for reading. It can be opened again if it has to be resent.</summary>
    /// <exception cref="SourceFault">The message is empty.</exception>
    public OpenedMessage Open() => Octets == 0 ? throw new SourceFault("The message is empty.")
        : new OpenedMessage(
            new StoredFormStream(
                _memory is null ? new Reader(_file!) : new MemoryStream(_memory), Octets, MboxQuoting.None),
            Octets);

    /// <param name="from">The offset to write at. Any earlier data from that offset on is overwritten.</param>
    public async Task WriteAsync(Stream piece, long from, CancellationToken cancellationToken)
    {
        var buffer = new byte[64 * 1024];
        while (await piece.ReadAsync(buffer, cancellationToken) is > 0 and var count)
        {
            await RandomAccess.WriteAsync(_file!, buffer.AsMemory(0, count), from, cancellationToken);
            from += count;
        }

        Octets = from;
    }

    private sealed class Reader(SafeFileHandle file) : ReadOnlyStream
    {
        private long _at;

        public override int Read(Span<byte> buffer)
        {
            var count = RandomAccess.Read(file, buffer, _at);
            _at += count;
            return count;
        }

        public override async ValueTask<int> ReadAsync(
            Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            var count = await RandomAccess.ReadAsync(file, buffer, _at, cancellationToken);
            _at += count;
            return count;
        }
    }
}
