namespace MailCluster.Storage;

/// <summary>On SQLite, the row of a chunk has the id body * 65536 + sequence.</summary>
internal static class ChunkIds
{
    public const int Shift = 16;
}
