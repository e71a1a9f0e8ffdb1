using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Shared;
using MailCluster.Shared.Text;

namespace MailCluster.Storage.Stores.Filters.Learning;

/// <summary>Stores hashes of the addresses that each user has written to, and reads the user's contacts.</summary>
internal sealed class CorrespondentStore(ISqlEngine engine)
{
    /// <summary>Above this number, a user's least recently used addresses are forgotten.</summary>
    public const int PerUserMax = 5000;

    /// <summary>Contacts beyond this number are not read.</summary>
    public const int CardsMax = 5000;

    private const string Count =
        "SELECT id, (SELECT count(*) FROM correspondent c WHERE c.mailbox = a.id) FROM account a WHERE id = ANY ($1)";

    private const string Trim =
        "DELETE FROM correspondent WHERE mailbox = $1 AND hash IN "
        + "(SELECT hash FROM correspondent WHERE mailbox = $1 ORDER BY used DESC LIMIT 100000 OFFSET $2)";

    private const string Books =
        "SELECT mailbox, CAST(sum(version) + count(*) AS bigint) FROM collection WHERE mailbox = ANY ($1) AND kind = 2 "
        + "GROUP BY mailbox";

    // Clients put a photo after the addresses, so the beginning of a card is enough.
    private const string Cards =
        "SELECT substr(i.data, 1, 4096) FROM collection c JOIN collection_item i ON i.mailbox = c.mailbox "
        + "AND i.collection = c.id WHERE c.mailbox = $1 AND c.kind = 2 LIMIT $2";

    public static long HashOf(string address) => BinaryPrimitives.ReadInt64LittleEndian(
        SHA256.HashData(Encoding.UTF8.GetBytes(DomainName.FoldAddress(address))));

    public Task AddAsync(
        IEnumerable<(MailboxId User, long Hash)> entries, DateTimeOffset now, CancellationToken cancellationToken) =>
        engine.WriteBookkeepingAsync(
            async session =>
            {
                var added = entries.Distinct().ToLookup(static one => one.User.Value, static one => one.Hash);
                var users = await session.ListAsync(
                    Count, static row => (Id: row.Number(0), Stored: row.Number(1)),
                    added.Select(static user => user.Key).ToArray()).ConfigureAwait(false);

                // All nodes write in the same order, so that their transactions cannot deadlock.
                var rows = users.SelectMany(user => added[user.Id], static (user, hash) => (user.Id, Hash: hash))
                    .Order().ToArray();
                await session.InsertAsync(
                    "correspondent",
                    [
                        new("mailbox", Array.ConvertAll(rows, static row => row.Id)),
                        new("hash", Array.ConvertAll(rows, static row => row.Hash)),
                        new("used", Array.ConvertAll(rows, _ => now.ToUnixTimeMilliseconds())),
                    ],
                    "ON CONFLICT (mailbox, hash) DO UPDATE SET used = excluded.used").ConfigureAwait(false);
                foreach (var (id, _) in users.Where(user => user.Stored + added[user.Id].Count() > PerUserMax).Order())
                {
                    await session.RunAsync(Trim, id, (long)PerUserMax).ConfigureAwait(false);
                }

                return true;
            },
            cancellationToken);

    /// <summary>Returns those of the mailboxes whose user has written to the address.</summary>
    public ValueTask<ImmutableArray<long>> FilterAsync(
        long[] mailboxes, long hash, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.NumbersAsync(
            "SELECT mailbox FROM correspondent WHERE mailbox = ANY ($1) AND hash = $2", mailboxes, hash),
        cancellationToken);

    /// <summary>Lists the mailboxes that have address books, each with a number that changes with them.</summary>
    public ValueTask<ImmutableArray<(long Mailbox, long Version)>> ListBooksAsync(
        long[] mailboxes, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.ListAsync(Books, static row => (row.Number(0), row.Number(1)), mailboxes),
        cancellationToken);

    public ValueTask<ImmutableArray<T>> ReadCardsAsync<T>(
        long mailbox, Func<byte[], T> read, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.ListAsync(Cards, row => read(row.Octets(0)), mailbox, (long)CardsMax), cancellationToken);
}
