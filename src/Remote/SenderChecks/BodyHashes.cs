using System.Buffers;

namespace MailCluster.Remote.SenderChecks;

/// <param name="OctetsMax">The l= tag, or null for the whole body.</param>
internal readonly record struct BodyScope(bool IsRelaxed, long? OctetsMax);

/// <param name="Hash">The SHA-256 hash of the bytes that l= covers.</param>
/// <param name="Octets">The length of the whole canonicalized body, including any unsigned part.</param>
internal readonly record struct BodyHash(byte[] Hash, long Octets);

/// <summary>Computes all body hashes that a message's signatures need, in one pass with a 128 KiB buffer.</summary>
internal static class BodyHashes
{
    private const int PieceOctets = 128 * 1024;

    public static async ValueTask<Dictionary<BodyScope, BodyHash>> ComputeAsync(
        IOctets message, long bodyAt, IEnumerable<BodyScope> scopes, CancellationToken cancellationToken)
    {
        CanonicalBody[] forms =
            [.. scopes.Distinct().GroupBy(x => x.IsRelaxed).Select(x => new CanonicalBody(x.Key, x))];
        var buffer = ArrayPool<byte>.Shared.Rent(PieceOctets);
        try
        {
            int read;
            while (forms.Length > 0
                && (read = await message.ReadAsync(bodyAt, buffer, cancellationToken).ConfigureAwait(false)) > 0)
            {
                bodyAt += read;
                foreach (var form in forms)
                {
                    form.Add(buffer.AsSpan(0, read));
                }
            }

            return forms.SelectMany(x => x.End()).ToDictionary(x => x.Scope, x => x.Hash);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
            foreach (var form in forms)
            {
                form.Dispose();
            }
        }
    }
}
