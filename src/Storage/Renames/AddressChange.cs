using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Text;

namespace MailCluster.Storage.Renames;

/// <summary>
/// Replaces a renamed address, or the addresses of a renamed domain, wherever one tenant has them as text.
/// </summary>
/// <param name="pattern">A LIKE pattern in lower case that matches at least every affected ASCII address.</param>
/// <param name="rename">Returns the new local part for a local part of the old domain, or null to leave it.</param>
internal sealed class AddressChange(
    TenantId tenant, string oldDomain, string newDomain, string pattern, Func<string, string?> rename)
{
    private static readonly string s_listTargets =
        "SELECT t.domain, t.folded, CAST(t.position AS bigint), t.target FROM domain d "
        + $"JOIN alias_target t ON t.domain = d.id WHERE d.tenant = $1 AND {MayMatch("t.target")}";

    private static readonly string s_listQueued =
        "SELECT id, sender, authenticated_user, forwarded_by, CAST(smtputf8 AS integer) FROM spool "
        + $"WHERE NOT local AND tenant = $1 AND ({MayMatch("sender")} OR {MayMatch("authenticated_user")} "
        + $"OR {MayMatch("forwarded_by")}) ORDER BY id";

    private readonly string _oldDomain = DomainName.ToAscii(oldDomain);

    public static AddressChange OfDomain(DomainRecord domain, string name) => new(
        domain.Tenant, domain.Name, name, "%@" + DomainName.ToAscii(domain.Name), static localPart => localPart);

    /// <summary>Also renames user+tag, unless that is a user or an alias of its own.</summary>
    public static async ValueTask<AddressChange> OfUserAsync(
        ISqlSession session, AccountRecord user, string localPart, string domain)
    {
        var name = Folded.LocalPart(user.LocalPart);

        // "," is the character after "+".
        var taken = (await session.ListAsync(
            "SELECT folded FROM account WHERE domain = $1 AND folded > $2 AND folded < $3 "
            + "UNION ALL SELECT folded FROM alias WHERE domain = $1 AND folded > $2 AND folded < $3",
            static row => row.Text(0), user.Domain.Value, name + "+", name + ",").ConfigureAwait(false)).ToHashSet();
        return new(
            user.Tenant, user.DomainName, domain, $"{name}%@{DomainName.ToAscii(user.DomainName)}",
            given => Folded.LocalPart(given) == name ? localPart
                : given.IndexOf('+', StringComparison.Ordinal) is > 0 and var plus
                && Folded.LocalPart(given[..plus]) == name && !taken.Contains(Folded.LocalPart(given))
                    ? localPart + given[plus..]
                    : null);
    }

    /// <summary>Changes the targets of aliases and of forwarding, including the forwarding of removed users.</summary>
    /// <returns>The number of targets that were changed.</returns>
    public async ValueTask<int> RetargetAsync(ISqlSession session)
    {
        var rows = await session.ListAsync(
            s_listTargets,
            row => (Domain: row.Number(0), Folded: row.Text(1), Position: (int)row.Number(2), To: Map(row.Text(3))),
            tenant.Value, pattern).ConfigureAwait(false);
        var changed = rows.Where(static row => row.To is not null).ToArray();
        foreach (var batch in changed.Chunk(DirectoryInserts.BatchRows))
        {
            await session.InsertAsync(
                "alias_target",
                [
                    new("domain", Array.ConvertAll(batch, static row => row.Domain)),
                    new("folded", Array.ConvertAll(batch, static row => row.Folded)),
                    new("position", Array.ConvertAll(batch, static row => row.Position)),
                    new("target", Array.ConvertAll(batch, static row => row.To!)),
                ],
                "ON CONFLICT (domain, folded, position) DO UPDATE SET target = excluded.target").ConfigureAwait(false);
        }

        await RetargetRemovedAsync(session).ConfigureAwait(false);
        await RegrantAsync(session).ConfigureAwait(false);
        return changed.Length;
    }

    /// <summary>Changes the forwarding of removed users.</summary>
    public async ValueTask RetargetRemovedAsync(ISqlSession session)
    {
        foreach (var (id, before) in await session.ListAsync(
            "SELECT id, removed_forwarding FROM account WHERE tenant = $1 AND removed_forwarding IS NOT NULL",
            static row => (row.Number(0), row.Text(1)), -tenant.Value).ConfigureAwait(false))
        {
            var after = string.Join('\n', before.Split('\n').Select(target => Map(target) ?? target));
            if (after != before)
            {
                _ = await session.RunAsync("UPDATE account SET removed_forwarding = $2 WHERE id = $1", id, after)
                    .ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// Changes the user and the forwarding alias of queued outbound mail. Mail of an address that does not exist would
    /// be deferred until it expires.
    /// </summary>
    /// <param name="changesSender">Also changes the envelope sender, because bounces cannot reach the old one.</param>
    /// <returns>The number of queue entries that were changed.</returns>
    public async ValueTask<int> RequeueAsync(ISqlSession session, bool changesSender)
    {
        var rows = await ListQueuedAsync(session, changesSender).ConfigureAwait(false);
        foreach (var same in rows.GroupBy(static row => row.Change, static row => row.Id))
        {
            foreach (var ids in same.Chunk(DirectoryInserts.BatchRows))
            {
                _ = await session.RunAsync(
                    "UPDATE spool SET sender = coalesce($2, sender), authenticated_user = "
                    + "coalesce($3, authenticated_user), forwarded_by = coalesce($4, forwarded_by) WHERE id = ANY ($1)",
                    ids, same.Key.Sender, same.Key.User, same.Key.ForwardedBy).ConfigureAwait(false);
            }
        }

        return rows.Count;
    }

    /// <summary>Lists the outbound queue entries that an affected address has sent or forwarded.</summary>
    public async ValueTask<List<(long Id, QueueChange Change)>> ListQueuedAsync(ISqlSession session, bool bySender)
    {
        var rows = await session.ListAsync(
            s_listQueued,
            row => (Id: row.Number(0), Change: new QueueChange(
                bySender ? Sender(row.Text(1), isUtf8: row.Number(4) != 0) : null,
                row.IsNull(2) ? null : Map(row.Text(2)), row.IsNull(3) ? null : Map(row.Text(3)))),
            tenant.Value, pattern).ConfigureAwait(false);
        return [.. rows.Where(static row => row.Change != default)];
    }

    /// <summary>Changes the send-as grants of the tenant's users, including removed ones.</summary>
    private async ValueTask RegrantAsync(ISqlSession session)
    {
        var grants = await session.ListAsync(
            "SELECT g.account, g.address FROM send_as g JOIN account a ON a.id = g.account "
            + $"WHERE a.tenant IN ($1, $3) AND {MayMatch("g.address")}",
            static row => (row.Number(0), row.Text(1)), tenant.Value, pattern, -tenant.Value).ConfigureAwait(false);
        foreach (var (account, before) in grants)
        {
            if (Map(before) is { } after)
            {
                _ = await session.RunAsync("DELETE FROM send_as WHERE account = $1 AND address = $2", account, before)
                    .ConfigureAwait(false);
                _ = await session.RunAsync(
                    "INSERT INTO send_as (account, address, is_external) VALUES ($1, $2, 0) ON CONFLICT DO NOTHING",
                    account, DomainName.FoldAddress(after)).ConfigureAwait(false);
            }
        }
    }

    // The engines fold only ASCII reliably, so every other address is left to Map.
    private static string MayMatch(string column) =>
        $"(lower({column}) LIKE $2 OR octet_length({column}) > length({column}))";

    /// <summary>Without SMTPUTF8, an envelope has only ASCII (RFC 6531 §3.4).</summary>
    private string? Sender(string address, bool isUtf8) =>
        Map(address, DomainName.ToAscii(newDomain)) is { } sender && (isUtf8 || System.Text.Ascii.IsValid(sender))
            ? sender
            : null;

    private string? Map(string address, string? domain = null) =>
        address.LastIndexOf('@') is > 0 and var at && DomainName.ToAscii(address[(at + 1)..]) == _oldDomain
        && rename(address[..at]) is { } localPart
            ? $"{localPart}@{domain ?? newDomain}"
            : null;

    /// <summary>The new values of a queue entry. Null leaves a value as it is.</summary>
    internal readonly record struct QueueChange(string? Sender, string? User, string? ForwardedBy);
}
