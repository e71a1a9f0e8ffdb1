using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes;
using MailCluster.Storage.ObjectStorage;

namespace MailCluster.Storage.Sqlite;

/// <summary>Reads ranges of message bodies on a reader connection, without loading more than is requested.</summary>
internal static class BodyReader
{
    // The unary + forces the lookup by mailbox, whose rows are adjacent. The body index would need a page per row.
    private const string HeadOfMessage = """
        SELECT b.octets, b.chunks, b.head FROM message m CROSS JOIN body b ON b.id = m.body
        WHERE m.mailbox = ? AND m.number = ? AND +m.body = ?
        """;

    private const string HeadOfBody = "SELECT octets, chunks, head FROM body WHERE id = ?";
    private const string SizesOfBody = "SELECT octets, chunks, length(head) FROM body WHERE id = ?";

    /// <summary>Reads from the start of the body. Returns -1 if the message is not in its mailbox.</summary>
    public static int ReadMessage(Database database, long mailbox, long number, long body, Span<byte> destination)
    {
        var statement = database.Get(HeadOfMessage);
        statement.Bind(1, mailbox);
        statement.Bind(2, number);
        statement.Bind(3, body);
        return ReadHead(database, statement, body, destination) ?? -1;
    }

    /// <summary>Reads whole messages until one is missing or does not fit. Returns how many were read.</summary>
    public static int ReadAhead(
        Database database, long mailbox, ReadOnlySpan<MessageEntry> entries, Span<byte> destination)
    {
        // One transaction for all reads, because each takes a file lock and, after a commit, starts with a cold cache.
        database.Get("BEGIN").Run();
        try
        {
            var count = 0;
            foreach (var entry in entries)
            {
                var octets = (int)Math.Min(entry.Octets, int.MaxValue);
                if (octets > destination.Length)
                {
                    break;
                }

                var taken = ReadMessage(database, mailbox, entry.Number.Value, entry.Body.Value, destination[..octets]);
                if (taken != octets)
                {
                    break;
                }

                destination = destination[octets..];
                count++;
            }

            return count;
        }
        finally
        {
            database.Rollback();
        }
    }

    /// <summary>Returns how many bodies were read before the first missing one.</summary>
    public static int ReadBeginnings(Database database, ReadOnlySpan<BodyBeginning> beginnings, Span<byte> destination)
    {
        using var heads = database.Blobs("body", "head");
        var count = 0;
        foreach (var beginning in beginnings)
        {
            var (body, octets) = beginning;
            destination = destination[beginning.Gap..];
            var taken = heads.Read(body.Value, 0, destination[..octets]);
            if (taken >= 0 && taken < octets)
            {
                // The body exists, and continues after its head.
                taken += Read(database, body.Value, taken, destination[taken..octets]);
            }

            if (taken < octets)
            {
                break;
            }

            destination = destination[octets..];
            count++;
        }

        return count;
    }

    /// <exception cref="StoreUnavailableException">
    /// The body no longer exists, because its message was removed too long ago.
    /// </exception>
    public static int Read(Database database, long body, long offset, Span<byte> destination)
    {
        if (offset == 0)
        {
            var head = database.Get(HeadOfBody);
            head.Bind(1, body);
            return ReadHead(database, head, body, destination) ?? throw DeletedBody.Failure(body);
        }

        var statement = database.Get(SizesOfBody);
        statement.Bind(1, body);
        if (!statement.Step())
        {
            statement.Reset();
            throw DeletedBody.Failure(body);
        }

        var octets = statement.Long(0);
        var chunks = statement.Long(1);
        var headOctets = statement.Long(2);
        statement.Reset();
        return ReadPieces(database, body, offset, octets, headOctets, hasChunks: chunks != 0, destination);
    }

    /// <param name="offset">The offset from the start of the first chunk.</param>
    /// <exception cref="StoreUnavailableException">Fewer bytes are staged than were requested.</exception>
    public static int ReadStaged(Database database, long body, long offset, Span<byte> destination) =>
        ReadPieces(database, body, offset, offset + destination.Length, headOctets: 0, hasChunks: true, destination);

    /// <summary>Runs a query for the head, and reads on from there. Returns null if it finds no row.</summary>
    private static int? ReadHead(Database database, Statement statement, long body, Span<byte> destination)
    {
        if (!statement.Step())
        {
            statement.Reset();
            return null;
        }

        var octets = statement.Long(0);
        var hasChunks = statement.Long(1) != 0;
        var head = statement.Blob(2);
        var headOctets = head.Length;
        var taken = Math.Min(headOctets, destination.Length);
        head[..taken].CopyTo(destination);
        statement.Reset();
        if (taken == destination.Length || octets == headOctets)
        {
            return taken;
        }

        return taken + ReadPieces(database, body, taken, octets, headOctets, hasChunks, destination[taken..]);
    }

    /// <summary>Reads from the head, and then from the chunks or from the source of a local copy.</summary>
    private static int ReadPieces(
        Database database, long body, long offset, long octets, long headOctets, bool hasChunks, Span<byte> destination)
    {
        var done = 0;
        while (done < destination.Length && offset < octets)
        {
            var rest = destination[done..];
            int taken;
            if (offset < headOctets)
            {
                taken = (int)Math.Min(rest.Length, headOctets - offset);
                Take(database, "body", "head", body, (int)offset, rest[..taken]);
            }
            else if (!hasChunks)
            {
                return done + ReadTail(database, body, offset, rest);
            }
            else
            {
                var staged = offset - headOctets;
                var within = (int)(staged % BodyLayout.ChunkOctets);
                taken = (int)Math.Min(Math.Min(rest.Length, octets - offset), BodyLayout.ChunkOctets - within);
                var row = (body << ChunkIds.Shift) + (staged / BodyLayout.ChunkOctets) + 1;
                Take(database, "body_chunk", "octets", row, within, rest[..taken]);
            }

            done += taken;
            offset += taken;
        }

        return done;
    }

    /// <summary>Reads the part of a local copy that is stored in the shared body (decision 62).</summary>
    private static int ReadTail(Database database, long body, long offset, Span<byte> destination)
    {
        var tail = SqliteSqlEngine.Completed(BodyTail.FindAsync(new SqliteQueries(database), body))
            ?? throw Missing(body);
        return Read(database, tail.Source, offset - tail.Added, destination);
    }

    private static void Take(Database database, string table, string column, long row, int offset,
        Span<byte> destination)
    {
        using var blobs = database.Blobs(table, column);
        if (blobs.Read(row, offset, destination) != destination.Length)
        {
            throw Missing(row);
        }
    }

    private static StoreUnavailableException Missing(long body) => new($"Body {body} is not in the store.");
}
