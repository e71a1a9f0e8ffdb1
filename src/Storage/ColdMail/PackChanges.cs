using MailCluster.Storage.ObjectStorage;

namespace MailCluster.Storage.ColdMail;

/// <summary>
/// The transactions that put bodies into packs and take them out (decision 99). A pack gets all its bodies in the
/// transaction that takes its name, and is released in the one that removes its last body. Every transaction locks the
/// rows of the bodies first, and then those of the packs in the order of their ids.
/// </summary>
internal static class PackChanges
{
    /// <summary>This lock does not delay a commit that adds a reference to the body, such as that of COPY.</summary>
    private const string LockBodies = "SELECT id, object FROM body WHERE id = ANY ($1) FOR NO KEY UPDATE SKIP LOCKED";

    private const string InsertPack = """
        INSERT INTO pack (id, name, packed_for, first_number, octets, live_octets, live_bodies)
        VALUES ($1, $2, $3, $4, $5, $6, $7)
        """;

    private const string CutHead = "UPDATE body SET head = $2, chunks = $3 WHERE id = $1";

    private const string Shrink =
        "UPDATE pack SET live_octets = live_octets - $2, live_bodies = live_bodies - $3 WHERE id = $1";

    /// <summary>The rows of the bodies decide, not the counts in the pack's row.</summary>
    private const string DeleteEmpty = """
        DELETE FROM pack WHERE id = ANY ($1) AND NOT EXISTS (SELECT 1 FROM packed_body p WHERE p.pack = pack.id)
        RETURNING name
        """;

    /// <summary>Switches bodies to a pack that is stored and verified. It waits for no body that is locked.</summary>
    /// <returns>The bodies that were switched. The others have been locked, changed or deleted meanwhile.</returns>
    public static async ValueTask<IReadOnlyList<PackEntry>> CommitAsync(
        ISqlSession session, PackName pack, PackContent content, DateTimeOffset now)
    {
        var entries = await LockUnchangedAsync(session, content.Entries).ConfigureAwait(false);
        if (entries.Length == 0 || await session.RunAsync(LooseObjects.Take, pack.Name).ConfigureAwait(false) == 0)
        {
            return [];
        }

        var liveOctets = entries.Sum(static entry => (long)entry.Octets);
        _ = await session.RunAsync(
            InsertPack, pack.Id, pack.Name, content.Mailbox, content.FirstNumber, content.Octets, liveOctets,
            entries.LongLength).ConfigureAwait(false);

        long[] moved = [.. entries.Where(static entry => entry.FromPack is not null).Select(static each => each.Body)];
        await ReplacedPacks.RecordAsync(session, moved, pack.Id, content.Mailbox, now).ConfigureAwait(false);
        _ = await RemoveAsync(session, moved, now).ConfigureAwait(false);
        await session.InsertAsync("packed_body", [
            new("body", Array.ConvertAll(entries, static entry => entry.Body)),
            new("pack", Array.ConvertAll(entries, _ => pack.Id)),
            new("start", Array.ConvertAll(entries, static entry => entry.Start)),
            new("octets", Array.ConvertAll(entries, static entry => entry.Octets)),
        ]).ConfigureAwait(false);

        var heads = entries.Where(static entry => entry.FromPack is null)
            .Select(static object?[] (entry) => [entry.Body, entry.Header, BodyRows.Sealed]);
        _ = await session.RunEachAsync(CutHead, heads).ConfigureAwait(false);
        return entries;
    }

    /// <summary>Takes locked bodies out of their packs, and releases the packs that are then empty.</summary>
    /// <returns>True if any of the bodies was packed.</returns>
    public static async ValueTask<bool> RemoveAsync(ISqlSession session, long[] bodies, DateTimeOffset now)
    {
        if (bodies.Length == 0)
        {
            return false;
        }

        var places = await session.ListAsync(
            "DELETE FROM packed_body WHERE body = ANY ($1) RETURNING pack, octets",
            static row => (Pack: row.Number(0), Octets: row.Number(1)), bodies).ConfigureAwait(false);
        if (places.IsEmpty)
        {
            return false;
        }

        // The update waits for other transactions on the pack, so the next statement sees what they have removed.
        var packs = places.GroupBy(static place => place.Pack, static place => place.Octets)
            .OrderBy(static pack => pack.Key).ToArray();
        var changes = packs.Select(static object?[] (pack) => [pack.Key, pack.Sum(), pack.LongCount()]);
        _ = await session.RunEachAsync(Shrink, changes).ConfigureAwait(false);

        var ids = Array.ConvertAll(packs, static pack => pack.Key);
        var emptied = await session.ListAsync(DeleteEmpty, static row => row.Text(0), ids).ConfigureAwait(false);
        foreach (var name in emptied)
        {
            _ = await LooseObjects.ReleaseAsync(session, name, now).ConfigureAwait(false);
        }

        return true;
    }

    /// <summary>
    /// Returns the entries whose body is where it was read. The content of a body never changes, and a new header
    /// brings its own key. So a small body may have been sealed or unsealed, but a large one must have its object.
    /// </summary>
    private static async ValueTask<PackEntry[]> LockUnchangedAsync(
        ISqlSession session, IReadOnlyList<PackEntry> entries)
    {
        long[] bodies = [.. entries.Select(static entry => entry.Body)];
        var locked = await session.ListAsync(LockBodies, static row => (row.Number(0), row.TextOrNull(1)), bodies)
            .ConfigureAwait(false);
        var packed = await session.ListAsync(
            "SELECT body, pack FROM packed_body WHERE body = ANY ($1)",
            static row => (row.Number(0), row.NumberOrNull(1)), bodies).ConfigureAwait(false);
        var objects = locked.ToDictionary();
        var packs = packed.ToDictionary();
        return [.. entries.Where(IsUnchanged)];

        bool IsUnchanged(PackEntry entry) => objects.TryGetValue(entry.Body, out var name)
            && name == entry.Name
            && packs.GetValueOrDefault(entry.Body) == entry.FromPack;
    }
}
