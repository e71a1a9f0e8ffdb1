using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Filters.Learning;

/// <param name="Protocol">"imap", "pop3" or <see cref="MailboxProtocolStore.ImapOff"/>.</param>
internal readonly record struct ProtocolUse(MailboxId Mailbox, string Protocol, DateTimeOffset At);

/// <summary>Stores when each mailbox was last opened with IMAP and with POP3, also on a host without a trace.</summary>
internal sealed class MailboxProtocolStore(ISqlEngine engine)
{
    /// <summary>Not a login: IMAP and JMAP are switched off for the user.</summary>
    public const string ImapOff = "off";

    // Recent logins cover the time before the classifier was turned on, and nodes of version 0.7.0.
    private const string Uses = $"""
        SELECT mailbox, protocol, at FROM mailbox_protocol WHERE mailbox = ANY ($1)
        UNION ALL SELECT account, protocol, at FROM recent_login
        WHERE account = ANY ($1) AND protocol IN ('imap', 'pop3')
        UNION ALL SELECT a.id, '{ImapOff}', 0 FROM account a JOIN tenant t ON t.id = a.tenant
        WHERE a.id = ANY ($1) AND {ImapIsOff} AND {JmapIsOff}
        """;

    private const string ImapIsOff = $"({SwitchSql.OfAccount} & {SwitchBits.Imap}) <> 0";
    private const string JmapIsOff = $"(({SwitchSql.OfAccount} | {SwitchSql.JmapWithImap}) & {SwitchBits.Jmap}) <> 0";

    /// <summary>All nodes write in the same order, so that their transactions cannot deadlock.</summary>
    public Task AddAsync(IEnumerable<ProtocolUse> uses, CancellationToken cancellationToken) =>
        engine.WriteBookkeepingAsync(
            session => session.RunEachAsync(
                "INSERT INTO mailbox_protocol (mailbox, protocol, at) SELECT id, $2, $3 FROM account WHERE id = $1 "
                + "ON CONFLICT (mailbox, protocol) DO UPDATE SET at = excluded.at",
                uses.OrderBy(static use => use.Mailbox.Value).ThenBy(static use => use.Protocol, StringComparer.Ordinal)
                    .Select(static use =>
                        new object?[] { use.Mailbox.Value, use.Protocol, use.At.ToUnixTimeMilliseconds() })),
            cancellationToken);

    public ValueTask<ImmutableArray<ProtocolUse>> ListAsync(long[] mailboxes, CancellationToken cancellationToken) =>
        engine.ReadByIndexAsync(
            session => session.LookUpAsync(
                Uses, static row => new ProtocolUse(new(row.Number(0)), row.Text(1), row.Time(2)), mailboxes),
            cancellationToken);
}
