using System.Security.Cryptography;
using MailCluster.Actors.Storage;
using MailCluster.Objects;

namespace MailCluster.Storage.ColdMail;

/// <summary>The range of a pack that holds frame 0 of a body.</summary>
/// <param name="PackOctets">The size of the whole pack.</param>
internal sealed record PackPlace(string Name, long PackOctets, int Start, int Octets)
{
    /// <summary>The columns for <see cref="Read"/>. The query needs <see cref="Join"/>.</summary>
    public const string Columns = "k.name, k.octets, p.start, p.octets";

    /// <summary>Joins the place to the body "b". The CASE spares a plain body the lookup.</summary>
    public const string Join =
        "LEFT JOIN packed_body p ON p.body = CASE WHEN b.chunks < 0 THEN b.id END LEFT JOIN pack k ON k.id = p.pack ";

    public int End => Start + Octets;

    /// <summary>Returns null if the body is not packed.</summary>
    public static PackPlace? Read(ISqlRow row, int first) => row.IsNull(first)
        ? null
        : new(row.Text(first), row.Number(first + 1), (int)row.Number(first + 2), (int)row.Number(first + 3));

    /// <summary>Opens a body from the header in its row and the bytes at this place.</summary>
    /// <exception cref="ObjectStoreException">The pack or the row is damaged.</exception>
    public SealedBody Open(long body, ReadOnlySpan<byte> header, ReadOnlySpan<byte> frame, IKeyWrapper keys)
    {
        try
        {
            return SealedBody.Open(body, header, frame, keys);
        }
        catch (CryptographicException failure)
        {
            RequireKey(header, keys);
            var problem = $"Its part of the pack {Name} cannot be decrypted: {failure.Message}";
            throw ObjectStoreException.OfObject(ObjectFault.Damaged, Name, problem, failure);
        }
    }

    /// <summary>Returns the bytes at this place.</summary>
    /// <param name="range">Bytes of the pack, which begin at <paramref name="rangeStart"/>.</param>
    /// <exception cref="ObjectStoreException">The pack ends before this place.</exception>
    public ReadOnlyMemory<byte> CutFrom(ReadOnlyMemory<byte> range, long rangeStart = 0)
    {
        if (End > rangeStart + range.Length)
        {
            throw PackDownloads.Truncated(Name);
        }

        return range.Slice((int)(Start - rangeStart), Octets);
    }

    /// <summary>Throws if the row has no usable key. No answer of the object store could then help.</summary>
    private static void RequireKey(ReadOnlySpan<byte> header, IKeyWrapper keys)
    {
        try
        {
            _ = keys.Unwrap(header[SealedHeader.Parse(header).WrappedKey]);
        }
        catch (CryptographicException failure)
        {
            throw ObjectStoreException.OfDatabase(
                ObjectFault.Damaged, $"Its row cannot be decrypted: {failure.Message}", failure);
        }
    }
}
