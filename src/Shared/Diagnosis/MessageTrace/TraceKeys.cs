using System.Globalization;
using System.Text;
using MailCluster.Shared.Text;

namespace MailCluster.Shared.Tracing;

/// <summary>
/// A Bloom filter of the messages, mailboxes, addresses and domains in a block of trace events. It has about 1% false
/// positives and no false negatives.
/// </summary>
/// <param name="octets">
/// The filter's bits. The length is a power of two from <see cref="OctetsMin"/> to <see cref="OctetsMax"/>.
/// </param>
public sealed class TraceKeys(byte[] octets)
{
    public const int OctetsMin = 16;

    /// <summary>The maximum size in bytes, which is enough for about 3,000 distinct keys.</summary>
    public const int OctetsMax = 4096;

    private const int BitsPerKey = 10;
    private const int Probes = 4;
    private const ulong Basis = 14_695_981_039_346_656_037;
    private const ulong Prime = 1_099_511_628_211;

    private int _added;

    public TraceKeys()
        : this(new byte[OctetsMax])
    {
    }

    public static ulong Of(BodyId message) => Mix(Basis ^ 1, (ulong)message.Value);

    public static ulong Of(MailboxId mailbox) => Mix(Basis ^ 2, (ulong)mailbox.Value);

    /// <summary>Hashes an address or domain in its normalized form (<see cref="DomainName.FoldAddress"/>).</summary>
    public static ulong Of(ReadOnlySpan<char> name)
    {
        if (!Ascii.IsValid(name))
        {
            name = DomainName.FoldAddress(name.ToString());
        }

        if (name.Length > 1 && name[^1] == '.')
        {
            name = name[..^1];
        }

        var hash = Basis;
        foreach (var character in name)
        {
            hash = (hash ^ (char.IsAsciiLetterUpper(character) ? character | 0x20u : character)) * Prime;
        }

        return hash;
    }

    public void Add(ulong key)
    {
        var isNew = false;
        for (var probe = 0; probe < Probes; probe++)
        {
            var bit = Bit(key, probe);
            var mask = (byte)(1 << (bit & 7));
            isNew |= (octets[bit >> 3] & mask) == 0;
            octets[bit >> 3] |= mask;
        }

        _added += isNew ? 1 : 0;
    }

    public void AddAddress(string address)
    {
        if (address.Length > 0)
        {
            Add(Of(address));
            var at = address.LastIndexOf('@');
            if (at >= 0)
            {
                Add(Of(address.AsSpan(at + 1)));
            }
        }
    }

    public bool MayHave(ulong key)
    {
        for (var probe = 0; probe < Probes; probe++)
        {
            var bit = Bit(key, probe);
            if ((octets[bit >> 3] & (1 << (bit & 7))) == 0)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Returns the filter for storage, shrunk as far as the number of keys allows.</summary>
    public byte[] ToArray()
    {
        var size = octets.Length;
        while (size > OctetsMin && size * 4 >= _added * BitsPerKey)
        {
            size /= 2;
        }

        // A bit's index is the low part of a hash, so the filter can be halved by ORing its two halves.
        var folded = octets[..size];
        for (var at = size; at < octets.Length; at++)
        {
            folded[at & (size - 1)] |= octets[at];
        }

        return folded;
    }

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{_added} keys");

    private static ulong Mix(ulong hash, ulong value)
    {
        hash = (hash ^ value) * Prime;
        return (hash ^ (hash >> 32)) * Prime;
    }

    private int Bit(ulong key, int probe)
    {
        // Double hashing derives all probes from two hashes (Kirsch and Mitzenmacher, 2008).
        var spread = key * 0x9E3779B97F4A7C15;
        var place = (spread >> 32) + ((ulong)probe * ((spread & 0xFFFF_FFFF) | 1));
        return (int)(place & (((ulong)octets.Length * 8) - 1));
    }
}
