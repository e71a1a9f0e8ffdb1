using System.Buffers.Text;

namespace MailCluster.Frontend.Observability;

/// <summary>
/// Reads numbers from a small kernel file. The buffer is reused, because the file is read every second.
/// </summary>
/// <param name="path">The file does not have to exist.</param>
internal sealed class FigureFile(string path)
{
    /// <summary>Larger than /proc/self/status and memory.stat. Anything beyond this size is ignored.</summary>
    private const int OctetsMax = 8 * 1024;

    private readonly byte[] _buffer = new byte[OctetsMax];
    private int _length;

    public bool Exists => File.Exists(path);

    /// <exception cref="IOException">The file cannot be read.</exception>
    public FigureFile Read()
    {
        using var file = File.OpenHandle(path);
        _length = 0;
        // The kernel returns some files one line per read.
        while (_length < OctetsMax && RandomAccess.Read(file, _buffer.AsSpan(_length), _length) is > 0 and var octets)
        {
            _length += octets;
        }

        return this;
    }

    /// <summary>Parses the whole file as a number. Returns null if it contains a word, such as "max".</summary>
    public long? Number() => Parse(_buffer.AsSpan(0, _length));

    /// <summary>Returns the number on the line that starts with this name: "name 1234" or "Name:   1234 kB".</summary>
    /// <exception cref="IOException">There is no such line.</exception>
    public long Number(ReadOnlySpan<byte> name)
    {
        var lines = _buffer.AsSpan(0, _length);
        foreach (var range in MemoryExtensions.Split(lines, (byte)'\n'))
        {
            var line = lines[range];
            if (line.StartsWith(name) && line.Length > name.Length && line[name.Length] is (byte)' ' or (byte)'\t'
                && Parse(line[name.Length..]) is { } figure)
            {
                return figure;
            }
        }

        throw new IOException($"{path} has no value for {System.Text.Encoding.ASCII.GetString(name)}");
    }

    /// <summary>Clamps to long.MaxValue, because cgroup v1 writes "no limit" as a huge number.</summary>
    private static long? Parse(ReadOnlySpan<byte> text) =>
        Utf8Parser.TryParse(text.Trim(" \t\n"u8), out ulong figure, out _)
            ? (long)Math.Min(figure, long.MaxValue) : null;
}
