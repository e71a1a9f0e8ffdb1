using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Admin.Exports;

/// <summary>Reads the messages of one export, one at a time and in pieces, and counts them.</summary>
internal sealed class ExportedBodies(IBodyStore bodies, CancellationToken cancellationToken)
{
    private readonly byte[] _buffer = new byte[BodyLayout.ChunkOctets];

    public long Messages { get; private set; }

    public long Octets { get; private set; }

    /// <summary>Returns null if the message has been removed and erased since its folder was listed.</summary>
    public async ValueTask<IAsyncEnumerable<ReadOnlyMemory<byte>>?> OpenAsync(FolderMessage message)
    {
        try
        {
            return Pieces(message, await bodies.ReadAsync(message.Body, 0, _buffer, cancellationToken));
        }
        catch (StoreUnavailableException)
        {
            if (await bodies.ExistsAsync(message.Body, cancellationToken))
            {
                throw;
            }

            return null;
        }
    }

    public void Count(in FolderMessage message) => (Messages, Octets) = (Messages + 1, Octets + message.Octets);

    private async IAsyncEnumerable<ReadOnlyMemory<byte>> Pieces(FolderMessage message, int count)
    {
        for (long done = count; count > 0; done += count)
        {
            yield return _buffer.AsMemory(0, count);
            count = done < message.Octets ? await bodies.ReadAsync(message.Body, done, _buffer, cancellationToken) : 0;
        }
    }
}
