using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sharing;
using MailCluster.Shared.Sieve;
using MailCluster.Storage.Stores.Sharing;

namespace MailCluster.Storage.Stores.Terms;

/// <summary>A script, a grant or an automatic reply in a mailbox.</summary>
/// <param name="Kind">"filter", "share" or "reply".</param>
/// <param name="Name">The name of the script or the shared folder. It is empty for a reply.</param>
/// <param name="Targets">Where a script sends mail, or the grantee.</param>
internal sealed record SetUpItem(string Mailbox, string Kind, string Name, string[] Targets);

/// <summary>
/// Finds what persons have set up in the mailboxes of others. Only rare operations ask, so the queries search one
/// tenant and have no index of their own.
/// </summary>
internal sealed class SetUpStore(ISqlEngine engine)
{
    /// <summary>The most items of one kind that are read.</summary>
    public const int ItemsMax = 1000;

    /// <summary>
    /// The bits of the AccountState of "account" that restrict its scripts and replies, also once it is removed.
    /// </summary>
    public static readonly string Restrictions = $"""
        ({SwitchSql.Of("account")} & ({SwitchBits.Sending} | {SwitchBits.OutsideForwarding}))
        + CASE WHEN contained <> 0 THEN {StateBits.Contained} ELSE 0 END
        """;

    private const string Owner = "s JOIN account o ON o.id = s.mailbox JOIN domain d ON d.id = o.domain";

    private const string Scripts =
        $"SELECT {ShareSql.OwnerAddress}, s.name, s.is_active, s.content FROM sieve_script {Owner} "
        + "WHERE o.tenant = $2 AND ";

    private const string OfPerson = $"{Owner} WHERE o.tenant = $2 AND s.set_by = $1 LIMIT $3";

    private const string OfMembers =
        "o.is_shared <> 0 AND s.mailbox IN "
        + $"(SELECT h.mailbox FROM share h WHERE h.kind = {ShareSql.Membership} AND h.grantee IN ";

    /// <summary>Lists what is recorded under the person.</summary>
    public ValueTask<SetUpItem[]> ListAsync(AccountRecord person, CancellationToken cancellationToken) =>
        engine.ReadAsync<SetUpItem[]>(
            async session =>
            {
                object[] values = [person.Id.Value, person.Tenant.Value, ItemsMax];
                var scripts = await session.ListAsync(
                    Scripts + "(s.set_by = $1 OR s.activated_by = $1) ORDER BY s.is_active DESC, 1, 2 LIMIT $3",
                    static row => ReadScript(row).Item, values).ConfigureAwait(false);
                var replies = await session.ListAsync(
                    $"SELECT {ShareSql.OwnerAddress} FROM auto_reply {OfPerson}",
                    static row => new SetUpItem(row.Text(0), "reply", "", []), values).ConfigureAwait(false);
                var grants = await session.ListAsync(
                    $"SELECT {ShareSql.OwnerAddress}, s.name, {ShareSql.Identifier} FROM share {OfPerson}",
                    static row => row.IsNull(2)
                        ? null : new SetUpItem(row.Text(0), "share", row.Text(1), [row.Text(2)]),
                    values).ConfigureAwait(false);
                return [.. scripts, .. replies, .. grants.OfType<SetUpItem>()];
            },
            cancellationToken);

    /// <summary>Lists the scripts of a mailbox that can run and send mail away, whoever has saved them.</summary>
    public Task<SetUpItem[]> ListOutboundAsync(AccountRecord mailbox, CancellationToken cancellationToken) =>
        ListOutboundAsync("s.mailbox = $1", mailbox.Id.Value, mailbox.Tenant, cancellationToken);

    /// <summary>Lists those scripts for all shared mailboxes of which the user or group is a member.</summary>
    public Task<SetUpItem[]> ListOutboundAsync(TenantId tenant, Grantee member, CancellationToken cancellationToken) =>
        ListOutboundAsync(
            $"{OfMembers}{(member.IsUser ? ShareSql.GranteesOfReader : "($1)")})", member.Value, tenant,
            cancellationToken);

    /// <summary>
    /// Runs when users are removed, so that the removal starts nothing that their restrictions have stopped. Their
    /// scripts and replies keep the restrictions, and the grants of contained users are deleted.
    /// </summary>
    public static async ValueTask KeepStoppedAsync(
        ISqlSession session, TenantId tenant, AccountState restrictions, long[] persons)
    {
        const string InTenant =
            "= ANY (SELECT unnest($1)) AND mailbox IN (SELECT a.id FROM account a WHERE a.tenant IN ($2, 0 - $2))";
        object[] values = [persons, tenant.Value, -restrictions.Bits];
        foreach (var column in (string[])["set_by", "activated_by"])
        {
            foreach (var mailbox in await session.NumbersAsync(
                $"UPDATE sieve_script SET {column} = $3 WHERE {column} {InTenant} RETURNING mailbox", values)
                .ConfigureAwait(false))
            {
                DirectorySession.Announce(session, ChangeNotice.OfScripts(SieveOwner.Of(new MailboxId(mailbox))));
            }
        }

        _ = await session.RunAsync($"UPDATE auto_reply SET set_by = $3 WHERE set_by {InTenant}", values)
            .ConfigureAwait(false);
        if (restrictions.IsContained)
        {
            _ = await session.RunAsync($"DELETE FROM share WHERE set_by {InTenant}", values[..2]).ConfigureAwait(false);
        }
    }

    private static (SetUpItem Item, bool IsActive, bool Includes) ReadScript(ISqlRow row)
    {
        var script = SieveScript.Compile("", SieveLevel.User, row.Octets(3), out _);
        return (
            new(row.Text(0), "filter", row.Text(1), ScriptAddresses.TargetsOf(script)), row.Number(2) != 0,
            script?.Extensions.Contains("include") == true);
    }

    /// <summary>An inactive script counts if the active one includes any script.</summary>
    private async Task<SetUpItem[]> ListOutboundAsync(
        string condition, long id, TenantId tenant, CancellationToken cancellationToken)
    {
        var scripts = await engine.ReadAsync(
            session => session.ListAsync(
                $"{Scripts}{condition} ORDER BY s.is_active DESC, 1, 2 LIMIT $3", ReadScript, id, tenant.Value,
                ItemsMax),
            cancellationToken).ConfigureAwait(false);
        var including = scripts.Where(static one => one.IsActive && one.Includes)
            .Select(static one => one.Item.Mailbox).ToHashSet();
        return
        [
            .. scripts.Where(one => one.IsActive || including.Contains(one.Item.Mailbox))
                .Select(static one => one.Item).Where(static item => item.Targets.Length > 0),
        ];
    }
}
