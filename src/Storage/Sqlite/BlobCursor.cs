using SQLitePCL;

namespace MailCluster.Storage.Sqlite;

/// <summary>
/// Reads parts of one column's blobs straight into the caller's memory, where a SELECT first makes a copy of the whole
/// value (https://sqlite.org/c3ref/blob_open.html). Holds a read transaction until it is disposed of.
/// </summary>
internal sealed class BlobCursor(sqlite3 database, string table, string column) : IDisposable
{
    private sqlite3_blob? _blob;

    /// <summary>Octets read; fewer than there is room for only at the blob's end. -1: there is no such row.</summary>
    public int Read(long row, int offset, Span<byte> destination)
    {
        var result = _blob is null
            ? raw.sqlite3_blob_open(database, "main", table, column, row, 0, out _blob)
            : raw.sqlite3_blob_reopen(_blob, row);
        if (result != raw.SQLITE_OK)
        {
            // A handle that failed to move cannot be used again.
            var fault = result == raw.SQLITE_ERROR ? null : SqliteFault.Of(database);
            Dispose();
            return fault is null ? -1 : throw fault;
        }

        var count = Math.Clamp(raw.sqlite3_blob_bytes(_blob) - offset, 0, destination.Length);
        return count == 0 || raw.sqlite3_blob_read(_blob, destination[..count], offset) == raw.SQLITE_OK
            ? count : throw SqliteFault.Of(database);
    }

    public void Dispose()
    {
        _blob?.Dispose();
        _blob = null;
    }
}
