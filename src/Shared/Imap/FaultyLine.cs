namespace MailCluster.Shared.Imap;

/// <summary>
/// Keeps both ends of a line that is too long or lacks its CR. The start has the tag for the BAD reply, and the end may
/// announce a literal.
/// </summary>
internal sealed class FaultyLine
{
    /// <summary>The number of bytes kept at each end, which exceeds the longest tag.</summary>
    private const int KeptOctets = 300;

    private byte[] _start = [];
    private byte[] _end = [];

    public ReadOnlySpan<byte> Start => _start;

    /// <summary>The last bytes, without the line end.</summary>
    public ReadOnlySpan<byte> End => _end.AsSpan().TrimEnd("\r\n"u8);

    public void Add(ReadOnlySpan<byte> octets)
    {
        _start = [.. _start, .. octets[..Math.Min(octets.Length, KeptOctets - _start.Length)]];
        var last = octets[Math.Max(0, octets.Length - KeptOctets)..];
        _end = [.. _end.AsSpan(Math.Max(0, _end.Length + last.Length - KeptOctets)), .. last];
    }
}
