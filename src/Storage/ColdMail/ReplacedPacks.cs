using System.Buffers.Binary;
using MailCluster.Storage.ObjectStorage;

namespace MailCluster.Storage.ColdMail;

/// <summary>
/// Keeps the places that bodies had in earlier packs, for as long as those packs are kept for backups (decision 101).
/// A frame is copied from pack to pack unchanged, so the key in the body's row opens it at each of these places.
/// </summary>
internal static class ReplacedPacks
{
    /// <summary>A place is the body's id, the start of its frame and the frame's size, all little-endian.</summary>
    private const int PlaceOctets = sizeof(long) + (2 * sizeof(int));

    /// <summary>A small pack is continued about four times within PackAfter, so a body has far fewer places.</summary>
    private const long PacksPerSearch = 256;

    private const long RowsPerBatch = 1024;

    private const string ListPresent = $"""
        SELECT p.body, p.pack, {PackPlace.Columns} FROM packed_body p JOIN pack k ON k.id = p.pack
        WHERE p.body = ANY ($1)
        """;

    private const string Insert = """
        INSERT INTO replaced_pack (id, successor, packed_for, name, octets, first_body, last_body, since, places)
        VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)
        """;

    /// <summary>
    /// A pack is only ever replaced by one of the same mailbox. Searching by mailbox also finds the places from before
    /// a replacement that release 0.9.0 made and did not record.
    /// </summary>
    private const string Search = """
        SELECT name, octets, places FROM replaced_pack
        WHERE packed_for = coalesce(
            (SELECT k.packed_for FROM packed_body p JOIN pack k ON k.id = p.pack WHERE p.body = $1),
            (SELECT packed_for FROM pack WHERE id = $2),
            (SELECT min(packed_for) FROM replaced_pack WHERE id = $2))
        AND last_body >= $1 AND first_body <= $1 ORDER BY since DESC LIMIT $3
        """;

    private const string DeleteExpired = """
        DELETE FROM replaced_pack WHERE (id, successor) IN (
            SELECT id, successor FROM replaced_pack r
            WHERE since < $1 AND NOT EXISTS (SELECT 1 FROM loose_object l WHERE l.name = r.name)
            ORDER BY since LIMIT $2)
        """;

    /// <summary>Records the places of locked bodies, in the transaction that moves them to a new pack.</summary>
    public static async ValueTask RecordAsync(
        ISqlSession session, long[] bodies, long successor, long mailbox, DateTimeOffset now)
    {
        if (bodies.Length == 0)
        {
            return;
        }

        var members = await session.ListAsync(ListPresent, ReadMember, bodies).ConfigureAwait(false);
        var rows = members.GroupBy(static member => member.Pack).Select(pack => RowOf([.. pack]));
        _ = await session.RunEachAsync(Insert, rows).ConfigureAwait(false);

        object?[] RowOf(Member[] pack) =>
        [
            pack[0].Pack, successor, mailbox, pack[0].Place.Name, pack[0].Place.PackOctets,
            pack.Min(static member => member.Body), pack.Max(static member => member.Body),
            now.ToUnixTimeMilliseconds(), Encode(pack),
        ];
    }

    /// <summary>Lists the places of a body that this database knows, newest first.</summary>
    /// <param name="known">A place that the body has, or that it has in a backup. It is listed first.</param>
    public static async ValueTask<PackPlace[]> ListPlacesAsync(ISqlSession session, long body, PackPlace known)
    {
        var present = await session.ListAsync(ListPresent, static row => ReadMember(row).Place, new[] { body })
            .ConfigureAwait(false);
        var earlier = await session.ListAsync(
            Search, row => Find(row.Text(0), row.Number(1), row.Octets(2), body), body,
            ObjectNames.BodyOf(known.Name), PacksPerSearch).ConfigureAwait(false);
        return [.. present.Prepend(known).Concat(earlier.OfType<PackPlace>()).Distinct()];
    }

    /// <summary>Deletes one batch of rows whose packs are no longer kept, whichever release has deleted them.</summary>
    /// <param name="before">The start of the retention period.</param>
    public static ValueTask<int> ExpireAsync(ISqlSession session, DateTimeOffset before) =>
        session.RunAsync(DeleteExpired, before.ToUnixTimeMilliseconds(), RowsPerBatch);

    private static Member ReadMember(ISqlRow row) => new(row.Number(0), row.Number(1), PackPlace.Read(row, 2)!);

    private static byte[] Encode(Member[] members)
    {
        var places = new byte[members.Length * PlaceOctets];
        foreach (var (index, member) in members.Index())
        {
            var place = places.AsSpan(index * PlaceOctets);
            BinaryPrimitives.WriteInt64LittleEndian(place, member.Body);
            BinaryPrimitives.WriteInt32LittleEndian(place[sizeof(long)..], member.Place.Start);
            BinaryPrimitives.WriteInt32LittleEndian(place[(sizeof(long) + sizeof(int))..], member.Place.Octets);
        }

        return places;
    }

    private static PackPlace? Find(string name, long packOctets, ReadOnlySpan<byte> places, long body)
    {
        for (; places.Length >= PlaceOctets; places = places[PlaceOctets..])
        {
            if (BinaryPrimitives.ReadInt64LittleEndian(places) == body)
            {
                var start = BinaryPrimitives.ReadInt32LittleEndian(places[sizeof(long)..]);
                var octets = BinaryPrimitives.ReadInt32LittleEndian(places[(sizeof(long) + sizeof(int))..]);
                return new(name, packOctets, start, octets);
            }
        }

        return null;
    }

    private sealed record Member(long Body, long Pack, PackPlace Place);
}
