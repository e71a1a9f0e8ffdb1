using MailCluster.Actors.Storage;
using MailCluster.Storage.Stores.Outbound;
using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// Finds the write batches that repeat an earlier commit, in one round trip. Nodes repeat writes when the database is
/// slow, and a search by halving the transaction would then take a slow commit for each step (invariant I15).
/// </summary>
internal static class RepeatProbe
{
    private const string BodyExists = "the body of a message has already been committed";

    // Both results are positions in the arrays, counted from 1. The cached plan of a join could read all bodies.
    private const string Find = """
        SELECT
            ARRAY(SELECT u.position FROM unnest($1::bigint[]) WITH ORDINALITY AS u (id, position)
                WHERE (SELECT true FROM body b WHERE b.id = u.id)),
            ARRAY(SELECT u.position
                FROM unnest($2::bigint[], $3::int[], $4::bigint[])
                    WITH ORDINALITY AS u (incarnation, slot, sequence, position)
                WHERE u.sequence <= (SELECT r.sequence FROM write_receipt r
                    WHERE r.incarnation = u.incarnation AND r.slot = u.slot))
        """;

    /// <summary>
    /// Returns false for the refusals that clients often provoke. Their statements run after those that would have
    /// noticed a repeat.
    /// </summary>
    public static bool MayExplain(string reason) => reason is not (OutboundSql.OverLimit or FolderSql.FolderExists);

    /// <summary>Returns the write batches that can never commit, each with the reason for its refusal.</summary>
    public static async Task<Dictionary<CommitUnit, string>> FindAsync(
        NpgsqlConnection connection, IReadOnlyList<CommitUnit> units)
    {
        var bodies = OperationsOf<StoreOperation.InsertBody>(units);
        var receipts = OperationsOf<StoreOperation.RecordReceipt>(units);
        var repeats = new Dictionary<CommitUnit, string>();
        if (bodies.Count == 0 && receipts.Count == 0)
        {
            return repeats;
        }

        var found = await Sql.FindAsync(
            connection,
            Find,
            static row => new Positions(row.GetFieldValue<long[]>(0), row.GetFieldValue<long[]>(1)),
            CancellationToken.None,
            bodies.Select(static body => body.Operation.Body.Value).ToArray(),
            receipts.Select(static receipt => receipt.Operation.Key.Requester.Value).ToArray(),
            receipts.Select(static receipt => receipt.Operation.Key.Slot).ToArray(),
            receipts.Select(static receipt => receipt.Operation.Key.Sequence).ToArray()).ConfigureAwait(false);
        foreach (var position in found!.Bodies)
        {
            repeats[bodies[(int)position - 1].Unit] = BodyExists;
        }

        // A used receipt is the better reason, because it also explains the batch's body.
        foreach (var position in found.Receipts)
        {
            repeats[receipts[(int)position - 1].Unit] = ReceiptSql.Repeated;
        }

        return repeats;
    }

    private static List<(CommitUnit Unit, T Operation)> OperationsOf<T>(IReadOnlyList<CommitUnit> units) =>
        [.. units.SelectMany(static unit => unit.Operations.OfType<T>(), static (unit, one) => (unit, one))];

    private sealed record Positions(long[] Bodies, long[] Receipts);
}
