using System.Collections.Immutable;

namespace MailCluster.Storage.ColdMail;

/// <summary>A row of the table "pack".</summary>
/// <param name="Mailbox">The mailbox for which the pack was written. It may no longer exist.</param>
/// <param name="FirstNumber">Orders the packs of that mailbox.</param>
internal sealed record Pack(
    long Id, string Name, long Mailbox, long FirstNumber, long Octets, long LiveOctets, long LiveBodies)
{
    /// <summary>The index pack_sparse has the same condition.</summary>
    public bool IsSparse => LiveOctets * 2 < Octets;
}

/// <summary>A body that a pack holds.</summary>
/// <param name="Header">The head of the body's row.</param>
/// <param name="Name">The body's own object, if it is large.</param>
internal sealed record PackMember(long Body, long Octets, byte[] Header, string? Name, PackPlace Place);

/// <summary>The totals of all packs.</summary>
internal sealed record PackTotals(long Packs, long Octets, long LiveOctets, long Bodies);

/// <summary>Queries for packs and their bodies, on either engine.</summary>
internal static class PackRows
{
    /// <summary>SQLite uses the index pack_sparse only if the column stands alone on the left.</summary>
    public const string Sparse = Select + "octets > live_octets * 2 AND id > $1 ORDER BY id LIMIT $2";

    private const string Select =
        "SELECT id, name, packed_for, first_number, octets, live_octets, live_bodies FROM pack WHERE ";

    private const string Members = """
        SELECT b.id, b.octets, b.head, b.object, p.start, p.octets FROM packed_body p JOIN body b ON b.id = p.body
        WHERE p.pack = $1
        """;

    private const string Totals = $"""
        SELECT ({Counters.Packs}), ({Counters.PackOctets}), ({Counters.PackedOctets}), ({Counters.PackedBodies})
        """;

    public static ValueTask<Pack?> FindAsync(ISqlSession session, long id) =>
        session.FindAsync(Select + "id = $1", Read, id);

    /// <summary>Returns the last pack of a mailbox that begins before this message number.</summary>
    public static ValueTask<Pack?> FindBeforeAsync(ISqlSession session, long mailbox, long number) => session.FindAsync(
        Select + "packed_for = $1 AND first_number < $2 ORDER BY first_number DESC LIMIT 1", Read, mailbox, number);

    /// <summary>Lists the packs of the same mailbox that follow this one.</summary>
    public static ValueTask<ImmutableArray<Pack>> ListFollowingAsync(ISqlSession session, Pack pack, long limit) =>
        session.ListAsync(
            Select + "packed_for = $1 AND first_number >= $2 AND id <> $3 ORDER BY first_number LIMIT $4", Read,
            pack.Mailbox, pack.FirstNumber, pack.Id, limit);

    public static ValueTask<ImmutableArray<Pack>> ListSparseAsync(ISqlSession session, long after, long limit) =>
        session.ListAsync(Sparse, Read, after, limit);

    public static ValueTask<Pack?> FindNextAsync(ISqlSession session, long after) =>
        session.FindAsync(Select + "id > $1 ORDER BY id LIMIT 1", Read, after);

    /// <summary>Lists the bodies of a pack in the order in which it holds them.</summary>
    public static async ValueTask<PackMember[]> ListMembersAsync(ISqlSession session, Pack pack)
    {
        var members = await session.ListAsync(Members, ReadMember, pack.Id).ConfigureAwait(false);
        return [.. members.OrderBy(static member => member.Place.Start)];

        PackMember ReadMember(ISqlRow row)
        {
            var place = new PackPlace(pack.Name, pack.Octets, (int)row.Number(4), (int)row.Number(5));
            return new(row.Number(0), row.Number(1), row.Octets(2), row.TextOrNull(3), place);
        }
    }

    public static async ValueTask<PackTotals> ReadTotalsAsync(ISqlSession session)
    {
        var totals = await session.ListAsync(
            Totals, static row => new PackTotals(row.Number(0), row.Number(1), row.Number(2), row.Number(3)))
            .ConfigureAwait(false);
        return totals[0];
    }

    private static Pack Read(ISqlRow row) =>
        new(row.Number(0), row.Text(1), row.Number(2), row.Number(3), row.Number(4), row.Number(5), row.Number(6));
}
