using System.Buffers.Binary;
using System.Text;

namespace MailCluster.Testing.Dns;

/// <summary>Writes an answer (RFC 1035 §4.1); names are not compressed.</summary>
internal sealed class DnsReplyWriter
{
    private const int ResponseCodeAt = 3;
    private readonly List<byte> _octets;

    /// <param name="request">The query. The answer repeats its header and question.</param>
    public DnsReplyWriter(ReadOnlySpan<byte> request, DnsQuestion question, bool isAuthentic)
    {
        _octets = [.. request[..question.End]];
        // Set QR, RD and RA, and also AD if the answer counts as validated.
        _octets[2] = 0x81;
        _octets[3] = (byte)(isAuthentic ? 0xA0 : 0x80);
        for (var count = 6; count < 12; count++)
        {
            _octets[count] = 0;
        }
    }

    public int Length => _octets.Count;

    public void SetCode(int code) => _octets[ResponseCodeAt] = (byte)((_octets[ResponseCodeAt] & 0xF0) | code);

    public void SetTruncated() => _octets[2] |= 0x02;

    public void SetWrongId() => _octets[1] ^= 0xFF;

    public void Answer(string owner, DnsRecordType type, uint lifetime, ReadOnlySpan<byte> content) =>
        Write(countAt: 6, owner, type, lifetime, content);

    /// <summary>
    /// Writes the SOA of a negative answer. Its last field is the negative caching TTL (RFC 2308 §5).
    /// </summary>
    public void Denial(string zone, uint lifetime)
    {
        List<byte> content = [.. Name("ns." + zone), .. Name("hostmaster." + zone)];
        foreach (var number in (ReadOnlySpan<uint>)[1, 3600, 600, 86400, lifetime])
        {
            content.AddRange(Number(number));
        }

        Write(countAt: 8, zone, DnsRecordType.Soa, lifetime, [.. content]);
    }

    public void Edns()
    {
        // Root, type 41, a size of 4096, no extended code, version 0, no options.
        _octets.AddRange([0, 0, (byte)DnsRecordType.Opt, 0x10, 0, 0, 0, 0, 0, 0, 0]);
        Count(10);
    }

    public byte[] ToArray() => [.. _octets];

    public static byte[] Name(string name)
    {
        List<byte> octets = [];
        foreach (var label in name.Split('.', StringSplitOptions.RemoveEmptyEntries))
        {
            octets.Add((byte)label.Length);
            octets.AddRange(Encoding.ASCII.GetBytes(label));
        }

        return [.. octets, 0];
    }

    private static byte[] Number(uint number)
    {
        var octets = new byte[4];
        BinaryPrimitives.WriteUInt32BigEndian(octets, number);
        return octets;
    }

    private void Write(int countAt, string owner, DnsRecordType type, uint lifetime, ReadOnlySpan<byte> content)
    {
        _octets.AddRange(Name(owner));
        _octets.AddRange([(byte)((int)type >> 8), (byte)type, 0, 1]);
        _octets.AddRange(Number(lifetime));
        _octets.AddRange([(byte)(content.Length >> 8), (byte)content.Length]);
        _octets.AddRange(content);
        Count(countAt);
    }

    private void Count(int at)
    {
        if (++_octets[at + 1] == 0)
        {
            _octets[at]++;
        }
    }
}
