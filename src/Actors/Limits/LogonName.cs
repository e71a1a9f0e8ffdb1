using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Text;

namespace MailCluster.Actors.Limits;

/// <summary>
/// The key for counting a name's failed logins. It is the same whether or not the user exists, so delays do not reveal
/// valid names. It is an 8-byte hash of the normalised name, because clients can send names of any length.
/// </summary>
/// <param name="Value">The hash, which is the same on every node.</param>
public readonly record struct LogonName(ulong Value)
{
    public static LogonName Of(string user)
    {
        var folded = AddressName.TryParse(user, out var name)
            ? $"{name.LocalPart}@{DomainName.ToAscii(name.Domain)}"
            : user.ToLowerInvariant();
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(Encoding.UTF8.GetBytes(folded), hash);
        return new(BinaryPrimitives.ReadUInt64LittleEndian(hash));
    }
}
