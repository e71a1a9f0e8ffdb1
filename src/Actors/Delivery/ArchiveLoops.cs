using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Mime;
using MailCluster.Shared.Smtp;

namespace MailCluster.Actors.Delivery;

/// <summary>
/// Ends the loop that arises if a remote archive forwards its mail back to the tenant. A sender can make up the
/// Delivered-To field of an archive copy, so a message that has it is archived once more. It is a loop only if the same
/// content then comes back for the same recipients. Each node remembers for itself, so a cluster may need one round for
/// each of its nodes.
/// </summary>
internal sealed class ArchiveLoops(IBodyStore bodies, TimeProvider time)
{
    private const int DigestsMax = 100_000;

    private static readonly string[] s_contentFields =
        ["From", "To", "Cc", "Date", "Subject", "Message-ID", "Content-Type", "Content-Transfer-Encoding"];

    private readonly BoundedCache<string, bool> _archived = new(DigestsMax, TimeSpan.FromDays(1), time);

    public bool WasArchived(string digest) => _archived.TryGet(digest, out _);

    public void Archived(string digest) => _archived.Set(digest, true);

    /// <summary>Hashes what a reader sees. Returns null unless the message claims to be an archive copy.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<string?> DigestIfReturnedAsync(AcceptedMessage message)
    {
        if (!HasMark(message.Head.Span))
        {
            return null;
        }

        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var recipients = message.Envelope.Recipients.Select(static to => TraceHeaders.AddressOf(to.Path))
            .Concat(message.ExtraRows.Select(static row => row.Envelope.Recipient));
        hash.AppendData(Encoding.UTF8.GetBytes($"{message.Origin.User.Value} {string.Join(' ', recipients)}\n"));
        AddContent(hash, message.Head.Span);
        var staged = message.Octets - message.Head.Length;
        var buffer = new byte[Math.Min(staged, BodyLayout.ChunkOctets)];
        for (long offset = 0; offset < staged; offset += buffer.Length)
        {
            var piece = buffer.AsMemory(0, (int)Math.Min(buffer.Length, staged - offset));
            await bodies.ReadStagedAsync(message.Body, offset, piece, CancellationToken.None);
            hash.AppendData(piece.Span);
        }

        return Convert.ToHexString(hash.GetHashAndReset());
    }

    private static bool HasMark(ReadOnlySpan<byte> head)
    {
        for (; HeaderSection.FieldLength(head) is > 0 and var length; head = head[length..])
        {
            if (Ascii.EqualsIgnoreCase(HeaderSection.NameOf(head), "Delivered-To"u8)
                && Encoding.Latin1.GetString(head[..length])
                    .Contains($" {ArchiveCopies.Forwarder}@", StringComparison.Ordinal))
            {
                return true;
            }
        }

        return false;
    }

    private static void AddContent(IncrementalHash hash, ReadOnlySpan<byte> head)
    {
        for (; HeaderSection.FieldLength(head) is > 0 and var length; head = head[length..])
        {
            var name = Encoding.Latin1.GetString(HeaderSection.NameOf(head));
            if (s_contentFields.Contains(name, StringComparer.OrdinalIgnoreCase))
            {
                hash.AppendData(head[..length]);
            }
        }

        hash.AppendData(head);
    }
}
