namespace MailCluster.Shared.Imap;

/// <summary>
/// Both ends of a line that is too long or lacks its CR: the start has the tag for the BAD, the end may announce a
/// literal.
/// </summary>
internal sealed class FaultyLine
{
    /// <summary>Octets kept of each end; more than the longest tag.</summary>
    private const int KeptOctets = 300;

    private byte[] _start = [];
    private byte[] _end = [];

    public ReadOnlySpan<byte> Start => _start;

    /// <summary>Without the line end.</summary>
    public ReadOnlySpan<byte> End => _end.AsSpan().TrimEnd("\r\n"u8);

    public void Add(ReadOnlySpan<byte> octets)
    {
        _start = [.. _start, .. octets[..Math.Min(octets.Length, KeptOctets - _start.Length)]];
        var last = octets[Math.Max(0, octets.Length - KeptOctets)..];
        _end = [.. _end.AsSpan(Math.Max(0, _end.Length + last.Length - KeptOctets)), .. last];
    }
}
