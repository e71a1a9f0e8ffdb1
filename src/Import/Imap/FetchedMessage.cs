using Microsoft.Win32.SafeHandles;

namespace MailCluster.Frontend.Import.Imap;

/// <summary>A message from its server: in memory, or in a file without a name that ends with this.</summary>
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

    /// <summary>As often as it has to be sent.</summary>
    /// <exception cref="SourceFault">There is nothing in it.</exception>
    public OpenedMessage Open() => Octets == 0 ? throw new SourceFault("The message is empty.")
        : new OpenedMessage(
            new StoredFormStream(
                _memory is null ? new Reader(_file!) : new MemoryStream(_memory), Octets, MboxQuoting.None),
            Octets);

    /// <param name="from">Where it begins; what was written from there on before is written over.</param>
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
