namespace MailCluster.Storage.Backups;

/// <summary>The beginning of a local copy in a backup. The rest is a shared body, which may travel sealed.</summary>
/// <param name="Added">The number of bytes at the end of <paramref name="Octets"/> that the shared body lacks.</param>
internal sealed record SavedHead(byte[] Octets, int Added)
{
    /// <summary>Returns the bytes of the copy.</summary>
    public Stream Open(Stream shared, long length) => new PieceStream(length, PiecesAsync(shared));

    private async IAsyncEnumerable<ReadOnlyMemory<byte>> PiecesAsync(Stream shared)
    {
        yield return Octets;
        await shared.ReadExactlyAsync(new byte[Octets.Length - Added]).ConfigureAwait(false);
        var buffer = new byte[16 * 1024];
        while (await shared.ReadAsync(buffer).ConfigureAwait(false) is > 0 and var count)
        {
            yield return buffer.AsMemory(0, count);
        }
    }
}
