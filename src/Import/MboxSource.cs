using System.Buffers.Binary;
using System.Globalization;
using MailCluster.Shared.Mailboxes;
using Microsoft.Win32.SafeHandles;

namespace MailCluster.Import;

/// <summary>
/// Reads an mbox file. A message's key comes from its content, so it does not change when earlier messages are deleted.
/// 32 bytes per message are kept in memory to tell identical copies apart.
/// </summary>
internal sealed class MboxSource : IMessageSource
{
    private readonly string _file;
    private readonly MboxQuoting _quoting;
    private readonly bool _takesUniqueIds;
    private readonly TextForm _form;
    private int _undated;

    /// <exception cref="SourceFault">The file is unreadable, compressed or in UTF-16.</exception>
    public MboxSource(string file, MboxQuoting quoting, bool takesUniqueIds)
    {
        _file = file;
        _quoting = quoting;
        _takesUniqueIds = takesUniqueIds;
        using var handle = OpenFile();
        Total = RandomAccess.GetLength(handle);
        Span<byte> buffer = stackalloc byte[MboxLine.TextOctetsMax];
        var beginning = buffer[..RandomAccess.Read(handle, buffer, 0)];
        if (Packing.Of(beginning) is { } packing)
        {
            throw new SourceFault($"The file is compressed with {packing.Name}: unpack it first.");
        }

        _form = TextForm.Of(beginning);
    }

    public long Total { get; }

    /// <summary>
    /// Set if the file is one folder of an export. X-Keywords is then read, and the name becomes part of each key, so
    /// that a message is imported into every folder that has a copy.
    /// </summary>
    public string? ExportedFolder { get; init; }

    public bool HasUidsOrKeywords => ExportedFolder is not null;

    public IReadOnlyList<string> Warnings => _undated == 0 ? []
        : [$"{_undated} messages have no readable date in their \"From \" line, and get the date of the file."];

    public IEnumerable<SourceMessage> Read()
    {
        _undated = 0;
        using var handle = OpenFile();
        var read = ReaderOf(handle);
        var scanner = new MboxScanner(read, _form.MarkOctets);
        var copies = new Dictionary<UInt128, int>();
        var earlierCopies = new Dictionary<UInt128, int>();
        for (var number = 1; Try(scanner.Next) is { } message; number++)
        {
            if (message.IsLeftOut)
            {
                yield return MessageOf(message, number, "") with { IsLeftOut = true };
                continue;
            }

            _undated += message.Date is null ? 1 : 0;
            var identity = Try(() => MboxIdentity.Of(read, message));
            var key = KeyOf(copies, identity.Digest);
            if (ExportedFolder is { } folder)
            {
                yield return MessageOf(message, number, SourceKey.Of("mbox", $"{folder}/{key}")) with
                {
                    Keywords = message.Keywords,
                };
                continue;
            }

            yield return MessageOf(message, number, key) with
            {
                EarlierKeys = [.. identity.Earlier.Select(digest => KeyOf(earlierCopies, digest))],
                LosesFlags = message.Keywords.Count > 0,
            };
        }
    }

    private static string KeyOf(Dictionary<UInt128, int> copies, byte[] digest)
    {
        var name = BinaryPrimitives.ReadUInt128BigEndian(digest);
        var copy = copies[name] = copies.GetValueOrDefault(name) + 1;
        return SourceKey.Of(copy.ToString(CultureInfo.InvariantCulture), digest);
    }

    private SourceMessage MessageOf(MboxMessage message, int number, string key)
    {
        var isValid = message.UniqueId is not null && ForeignUniqueId.IsValid(message.UniqueId);
        return new(
            string.Create(CultureInfo.InvariantCulture, $"message {number} at offset {message.Start}"), key,
            new MessageOrigin(
                message.Date ?? File.GetLastWriteTimeUtc(_file), message.Flags,
                _takesUniqueIds && isValid ? message.UniqueId : null),
            message.End - message.Start, message.End, () => Open(message))
        {
            LacksUniqueId = _takesUniqueIds && !isValid,
        };
    }

    private OpenedMessage Open(MboxMessage message)
    {
        if (message.Doubt is { } doubt)
        {
            throw new SourceFault(doubt);
        }

        var stream = new FileStream(OpenFile(), FileAccess.Read, 1) { Position = message.Start };
        var octets = message.End - message.Start;
        return new(
            new StoredFormStream(
                stream, octets, message.IsUnquoted ? MboxQuoting.None : _quoting, _form.EndsLinesInCr), octets);
    }

    /// <summary>Returns a reader that converts CR to LF if the file's lines end in CR.</summary>
    private ReadOctets ReaderOf(SafeFileHandle handle) => (buffer, offset) =>
    {
        var count = RandomAccess.Read(handle, buffer, offset);
        if (_form.EndsLinesInCr)
        {
            buffer[..count].Replace((byte)'\r', (byte)'\n');
        }

        return count;
    };

    private T Try<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (IOException fault)
        {
            throw new SourceFault($"{_file} cannot be read: {fault.Message}");
        }
    }

    private SafeFileHandle OpenFile()
    {
        try
        {
            return File.OpenHandle(_file, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            throw new SourceFault($"{_file} cannot be read: {fault.Message}");
        }
    }
}
