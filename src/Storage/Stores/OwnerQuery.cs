using System.Collections.Immutable;
using MailCluster.Actors.Accounts;
using MailCluster.Shared.Accounts;

namespace MailCluster.Storage.Stores;

/// <summary>The queries behind an <see cref="OwnerCache"/>, for both engines.</summary>
/// <param name="Any">Selects a value that is not NULL if anybody uses the feature.</param>
/// <param name="Filter">Lists those of the owners $1 that use it.</param>
internal sealed record OwnerQuery(string Any, string Filter)
{
    public static readonly OwnerQuery Archives = Of("tenant_archive", "tenant");
    public static readonly OwnerQuery JunkOptOuts = Of("tenant_junk_opt_out", "tenant");
    public static readonly OwnerQuery Subjects = Of("tenant_trace", "tenant");
    public static readonly OwnerQuery ComplaintHolds = Of("complaint_hold", "account", "is_held = 1");
    public static readonly OwnerQuery TenantScripts = Of("sieve_script", "tenant", "mailbox = 0 AND is_active = 1");

    /// <summary>The index user_move_closed has the same condition.</summary>
    public static readonly OwnerQuery Moves =
        Of("user_move", "mailbox", $"state IN ({MailboxRuleSql.States(MailboxAction.Deliver, false)})");

    public static readonly OwnerQuery UserScripts = new(
        "SELECT min(mailbox) FROM sieve_script WHERE mailbox > 0 AND is_active = 1",
        "SELECT mailbox FROM sieve_script WHERE mailbox = ANY ($1) AND is_active = 1");

    /// <summary>$2 is the current time.</summary>
    public static readonly OwnerQuery AutoReplies = new(
        "SELECT min(mailbox) FROM auto_reply", "SELECT mailbox FROM auto_reply WHERE mailbox = ANY ($1) AND ends > $2");

    /// <summary>
    /// $1 are users, and $2 are tenants, which are listed as negative numbers. With min(), each query reads one index
    /// entry per list, however long the list is.
    /// </summary>
    public static readonly OwnerQuery SenderLists = new(
        "SELECT coalesce((SELECT min(mailbox) FROM user_sender), (SELECT min(tenant) FROM tenant_sender), "
        + "(SELECT min(tenant) FROM tenant_quarantine))",
        "SELECT -id FROM tenant t WHERE id = ANY ($2) "
        + "AND (SELECT min(pattern) FROM tenant_sender s WHERE s.tenant = t.id) IS NOT NULL "
        + "UNION ALL SELECT -tenant FROM tenant_quarantine WHERE tenant = ANY ($2) "
        + "UNION ALL SELECT id FROM mailbox m WHERE id = ANY ($1) "
        + "AND (SELECT min(pattern) FROM user_sender s WHERE s.mailbox = m.id) IS NOT NULL");

    public OwnerCache NewCache(ISqlReader engine, TimeSpan lifetime, TimeProvider time) =>
        new(() => IsUsedAsync(engine), owners => FilterAsync(engine, owners), lifetime, time);

    public async ValueTask<bool> IsUsedAsync(ISqlReader engine) =>
        await engine.ReadAsync(session => session.NumberAsync(Any), CancellationToken.None).ConfigureAwait(false)
            is not null;

    public ValueTask<ImmutableArray<long>> FilterAsync(ISqlReader engine, params object[] values) =>
        engine.ReadAsync(session => session.NumbersAsync(Filter, values), CancellationToken.None);

    private static OwnerQuery Of(string table, string owner, string condition = "TRUE") => new(
        $"SELECT min({owner}) FROM {table} WHERE {condition}",
        $"SELECT {owner} FROM {table} WHERE {owner} = ANY ($1) AND {condition}");
}
