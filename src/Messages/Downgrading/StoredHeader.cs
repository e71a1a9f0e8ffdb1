using System.Buffers;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mime;

namespace MailCluster.Messages.Downgrading;

/// <summary>Reads the header of a stored message, including the fields that this server added.</summary>
internal static class StoredHeader
{
    private const int FirstOctets = 8 * 1024;

    /// <summary>A longer header is not downgraded. This is far above the accepted size (MaxHeaderSize).</summary>
    private const int OctetsMax = 4 * 1024 * 1024;

    /// <summary>Returns the header including its empty line, or an empty array if it exceeds the size limit.</summary>
    /// <exception cref="StoreUnavailableException">The store cannot be read.</exception>
    public static async ValueTask<byte[]> ReadAsync(
        IBodyStore bodies, BodyId body, CancellationToken cancellationToken)
    {
        var octets = new ArrayBufferWriter<byte>(FirstOctets);
        var length = -1;
        while (length < 0)
        {
            var room = octets.GetMemory(Math.Max(FirstOctets, octets.WrittenCount));
            var count = await bodies.ReadAsync(body, octets.WrittenCount, room, cancellationToken);
            octets.Advance(count);
            length = HeaderSection.Length(octets.WrittenSpan, searched: octets.WrittenCount - count);
            if (count < room.Length)
            {
                break;
            }

            if (octets.WrittenCount > OctetsMax)
            {
                return [];
            }
        }

        return octets.WrittenSpan[..(length < 0 ? octets.WrittenCount : length)].ToArray();
    }
}
