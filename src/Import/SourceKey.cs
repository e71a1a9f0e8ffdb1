using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;

namespace MailCluster.Import;

/// <summary>Builds fixed-length idempotency keys for messages from the first 128 bits of a SHA-256 digest.</summary>
internal static class SourceKey
{
    public const int Octets = 16;

    public static string Of(string kind, string name) => Of(kind, SHA256.HashData(Encoding.UTF8.GetBytes(name)));

    /// <summary>Returns a digest of 48 bits, for values that are compared one to one.</summary>
    public static string Short(string text) =>
        Base64Url.EncodeToString(SHA256.HashData(Encoding.UTF8.GetBytes(text)).AsSpan(0, 6));

    public static string Of(string kind, ReadOnlySpan<byte> digest) =>
        $"{kind}.{Base64Url.EncodeToString(digest[..Octets])}";
}
