using Microsoft.Win32.SafeHandles;
using MimeKit;

namespace MailCluster.Import.Imap;

/// <summary>A downloaded message, held in memory or in an unlinked temporary file that Dispose closes.</summary>
internal sealed class FetchedMessage : IDisposable
{
    private const int NoticeOctetsMax = 16 * 1024;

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
    /// <exception cref="SourceFault">The message is empty, or a notice in its place.</exception>
    public OpenedMessage Open() => Octets == 0 ? throw new SourceFault("The message is empty.")
        : IsNotice() ? throw new SourceFault(
            "Exchange cannot convert the item for IMAP, and sent a notice in its place. Export it with Outlook.")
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

    /// <summary>
    /// The notice has a sender without an address, and no trace fields. Of its subject, only the protocol's name is
    /// compared, because the rest may be translated.
    /// </summary>
    private bool IsNotice()
    {
        if (Octets > NoticeOctetsMax)
        {
            return false;
        }

        var octets = _memory ?? new byte[Octets];
        _ = _file is null ? 0 : RandomAccess.Read(_file, octets, 0);
        try
        {
            return octets.AsSpan().IndexOf("Microsoft Exchange Server"u8) >= 0
                && HeaderList.Load(new MemoryStream(octets)) is var header && !header.Contains(HeaderId.Received)
                && header[HeaderId.From]?.TrimStart('"') is { } from && !from.Contains('@')
                && from.StartsWith("Microsoft Exchange Server", StringComparison.Ordinal)
                && header[HeaderId.Subject]?.Contains("IMAP4", StringComparison.Ordinal) == true;
        }
        catch (FormatException)
        {
            return false;
        }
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
