using System.Collections.Immutable;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores.Filters.Learning;

/// <summary>The hashes of a sent message's Message-ID, of one recipient domain, and of the envelope sender.</summary>
internal readonly record struct SentMessage(MailboxId User, long Message, long Domain, long Sender)
{
    /// <summary>Marks an entry that has the hash of a remote recipient's address instead of a Message-ID.</summary>
    public const long NoDomain = 0;
}

/// <summary>Stores which messages users have sent recently, so that bounces and answers can be recognized.</summary>
internal sealed class SentMessageStore(ISqlEngine engine, TimeProvider time)
{
    private const long TrimmedMax = 1000;

    private const string Add = """
        INSERT INTO sent_message (mailbox, message, domain_hash, sender, at)
        SELECT a.id, $2, $3, $4, $5 FROM account a
        WHERE a.id = $1 AND NOT EXISTS (SELECT 1 FROM tenant_junk_opt_out o WHERE o.tenant = a.tenant)
        ON CONFLICT (mailbox, message, domain_hash) DO UPDATE SET sender = excluded.sender, at = excluded.at
        """;

    private const string Find = """
        SELECT mailbox, message, domain_hash, sender FROM sent_message WHERE mailbox = ANY ($1) AND message = ANY ($3)
            AND (domain_hash <> 0 OR at + 0 > $4)
        UNION ALL
        SELECT mailbox, message, domain_hash, sender FROM sent_message WHERE sender = ANY ($2) AND message = ANY ($3)
            AND (domain_hash <> 0 OR at + 0 > $4)
        LIMIT 10000
        """;

    private const string Trim = """
        DELETE FROM sent_message WHERE (mailbox, message, domain_hash) IN (
            SELECT mailbox, message, domain_hash FROM sent_message WHERE at < $1
            ORDER BY at LIMIT $2 FOR UPDATE SKIP LOCKED)
        """;

    private static readonly TimeSpan KeepFor = TimeSpan.FromDays(30);

    /// <summary>An address is easier to guess than a Message-ID. Most servers give up after five days.</summary>
    private static readonly TimeSpan RecipientAgeMax = TimeSpan.FromDays(7);

    /// <summary>All nodes write in the same order, so that their transactions cannot deadlock.</summary>
    public Task AddAsync(IEnumerable<SentMessage> messages, CancellationToken cancellationToken)
    {
        var now = time.GetUtcNow().ToUnixTimeMilliseconds();
        var rows = messages.OrderBy(static one => (one.User.Value, one.Message, one.Domain))
            .Select(one => new object?[] { one.User.Value, one.Message, one.Domain, one.Sender, now });
        return engine.WriteBookkeepingAsync(session => session.RunEachAsync(Add, rows), cancellationToken);
    }

    /// <summary>Lists those of the messages that came from one of the mailboxes or envelope senders.</summary>
    public ValueTask<ImmutableArray<SentMessage>> ListAsync(
        long[] mailboxes, long[] senders, long[] messages, CancellationToken cancellationToken) =>
        engine.ReadByIndexAsync(
            session => session.LookUpAsync(
                Find, static row => new SentMessage(new(row.Number(0)), row.Number(1), row.Number(2), row.Number(3)),
                mailboxes, senders, messages, (time.GetUtcNow() - RecipientAgeMax).ToUnixTimeMilliseconds()),
            cancellationToken);

    /// <returns>True if there may be more to delete.</returns>
    public async Task<bool> TrimAsync(CancellationToken cancellationToken)
    {
        var oldest = (time.GetUtcNow() - KeepFor).ToUnixTimeMilliseconds();
        var deleted = await engine.WriteBookkeepingAsync(
            session => session.RunAsync(Trim, oldest, TrimmedMax), cancellationToken).ConfigureAwait(false);
        return deleted == TrimmedMax;
    }
}
