using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Admin.Migration.Exports;

/// <summary>Reads the messages of one export, one at a time and in pieces, and counts them.</summary>
internal sealed class ExportedBodies(IBodyStore bodies, CancellationToken cancellationToken)
{
    private readonly byte[] _buffer = new byte[BodyLayout.ChunkOctets];

    /// <summary>Receives the counted messages whose content is missing.</summary>
    public ExportGaps Gaps { get; init; } = new(areErrors: false);

    public long Messages { get; private set; }

    public long Octets { get; private set; }

    /// <summary>The size of the notice that replaces the message opened last, or null if that is not lost.</summary>
    public uint? NoticeOctets { get; private set; }

    /// <summary>Returns null if the message has been removed and erased since its folder was listed.</summary>
    public async ValueTask<IAsyncEnumerable<ReadOnlyMemory<byte>>?> OpenAsync(FolderMessage message)
    {
        NoticeOctets = null;
        if (message.Octets > _buffer.Length && !await bodies.TryHoldAsync(message.Body, cancellationToken))
        {
            return null;
        }

        try
        {
            return Pieces(message, await bodies.ReadAsync(message.Body, 0, _buffer, cancellationToken));
        }
        catch (StoreUnavailableException failure) when (failure.IsBodyLost())
        {
            var notice = await LostMessage.NoticeAsync(
                bodies, message.Body, DateTimeOffset.FromUnixTimeMilliseconds(message.InternalDate));
            notice.CopyTo(_buffer, 0);
            NoticeOctets = (uint)notice.Length;
            return Pieces(message with { Octets = NoticeOctets.Value }, notice.Length);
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

    /// <summary>Counts the message that was opened last.</summary>
    public void Count(ExportedFolder folder, in FolderMessage message)
    {
        Messages++;
        Octets += NoticeOctets ?? message.Octets;
        if (NoticeOctets is not null)
        {
            Gaps.Add(folder, message, isLost: true);
        }
    }

    /// <summary>Counts a message that could not be opened.</summary>
    public void CountErased(ExportedFolder folder, in FolderMessage message) =>
        Gaps.Add(folder, message, isLost: false);

    private async IAsyncEnumerable<ReadOnlyMemory<byte>> Pieces(FolderMessage message, int count)
    {
        for (long done = count; count > 0; done += count)
        {
            yield return _buffer.AsMemory(0, count);
            count = done < message.Octets ? await bodies.ReadAsync(message.Body, done, _buffer, cancellationToken) : 0;
        }
    }
}
