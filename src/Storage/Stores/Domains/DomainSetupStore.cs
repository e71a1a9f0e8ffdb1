using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Domains;

/// <summary>The facts about a domain's setup that are stored nowhere else. The numbers are stored.</summary>
[Flags]
internal enum SetupFacts
{
    None = 0,
    OldMailCopied = 1,
    OldMailSkipped = 2,
    SendingPublished = 4,
    MessageArrived = 8,
}

/// <summary>Everything from which the steps of a hosted domain's setup are derived.</summary>
internal sealed record DomainSetup(DomainId Domain, string Name, TenantId Tenant, string TenantName)
{
    public DateTimeOffset Added { get; init; }

    /// <summary>False once the setup has ended, and for a domain that an earlier version has added.</summary>
    public bool IsInSetup { get; init; }

    public SetupFacts Facts { get; init; }

    /// <summary>The postmaster is not counted.</summary>
    public long Users { get; init; }

    public long Messages { get; init; }

    public bool HasAliases { get; init; }

    public bool IsRelayed { get; init; }

    public DomainRouting Routing { get; init; }

    public HostLock TenantLock { get; init; }

    /// <summary>The last lookup has found that the MX records lead to this host.</summary>
    public bool IsMxRight { get; init; }
}

/// <summary>Stores the progress of new domains. Lists read an index that has only the unfinished ones.</summary>
internal sealed class DomainSetupStore(ISqlEngine engine)
{
    private const string Change = """
        UPDATE domain SET setup_facts = (setup_facts & $2) | $3
        WHERE id = $1 AND setup_facts <> ((setup_facts & $2) | $3)
        """;

    private const string FindWaiting =
        "SELECT id FROM domain WHERE folded = ANY ($1) AND in_setup = 1 AND (setup_facts & $2) = 0 ORDER BY id";

    private static readonly SqlQuery<DomainSetup> Setups =
        SqlQuery.Select("FROM domain d JOIN tenant t ON t.id = d.tenant", Declare);

    private static readonly SqlQuery<DomainSetup> ById = Setups.Append("WHERE d.id = $1");

    private static readonly SqlQuery<DomainSetup> Unfinished = Setups.Append("""
        WHERE d.in_setup = 1 AND d.tenant >= $1 AND (d.tenant, d.id) < ($2, $3)
        ORDER BY d.tenant DESC, d.id DESC LIMIT $4
        """);

    public ValueTask<DomainSetup?> FindAsync(DomainId domain, CancellationToken cancel) =>
        engine.ReadAsync(session => session.FindAsync(ById, domain.Value), cancel);

    /// <summary>Lists the domains whose setup has not ended, from the newest tenant to the oldest.</summary>
    /// <param name="tenant">Null for all tenants.</param>
    /// <param name="before">The last row of the previous page, or null.</param>
    public ValueTask<ImmutableArray<DomainSetup>> ListAsync(
        TenantId? tenant, (long Tenant, long Domain)? before, long limit, CancellationToken cancel)
    {
        var from = before ?? (long.MaxValue, long.MaxValue);
        if (tenant is { } only && from.Tenant > only.Value)
        {
            from = (only.Value, long.MaxValue);
        }

        return engine.ReadAsync(
            session => session.ListAsync(Unfinished, tenant?.Value ?? 0, from.Tenant, from.Domain, limit), cancel);
    }

    /// <param name="choice">One of the two facts about old mail, or none.</param>
    public Task SetOldMailAsync(DomainId domain, SetupFacts choice, CancellationToken cancel) => engine.WriteAsync(
        session => ChangeAsync(session, domain.Value, SetupFacts.OldMailCopied | SetupFacts.OldMailSkipped, choice),
        cancel);

    public Task SetSendingAsync(DomainId domain, bool isPublished, CancellationToken cancel)
    {
        var found = isPublished ? SetupFacts.SendingPublished : SetupFacts.None;
        return engine.WriteBookkeepingAsync(
            session => ChangeAsync(session, domain.Value, SetupFacts.SendingPublished, found), cancel);
    }

    /// <summary>Records that mail has arrived for these names. It only reads if none of them waits for that.</summary>
    public async Task SetArrivedAsync(string[] names)
    {
        string[] folded = [.. names.Select(DomainName.Fold)];
        string[] forms = [.. folded, .. folded.Select(DomainName.OtherForm).OfType<string>()];
        var waiting = await engine.ReadAsync(
            session => session.NumbersAsync(FindWaiting, forms, (long)SetupFacts.MessageArrived),
            CancellationToken.None).ConfigureAwait(false);
        foreach (var domain in waiting)
        {
            _ = await engine.WriteBookkeepingAsync(
                session => ChangeAsync(session, domain, SetupFacts.None, SetupFacts.MessageArrived),
                CancellationToken.None).ConfigureAwait(false);
        }
    }

    public Task EndAsync(DomainId domain, CancellationToken cancel) => engine.WriteBookkeepingAsync(
        session => session.RunAsync("UPDATE domain SET in_setup = 0 WHERE id = $1", domain.Value), cancel);

    private static ValueTask<int> ChangeAsync(ISqlSession session, long domain, SetupFacts cleared, SetupFacts set) =>
        session.RunAsync(Change, domain, ~(long)cleared, (long)set);

    private static Func<ISqlRow, DomainSetup> Declare(SqlFields fields)
    {
        var id = fields.Number("d.id");
        var name = fields.Text("d.name");
        var tenant = fields.Number("d.tenant");
        var tenantName = fields.Text("t.name");
        var added = fields.Time("d.owned_since");
        var isInSetup = fields.Flag("d.in_setup");
        var facts = fields.Number("d.setup_facts");
        var users = fields.Number(Total("users"));
        var messages = fields.Number(Total("messages"));
        var hasAliases = fields.Flag(Exists("alias l WHERE l.domain = d.id"));
        var isRelayed = fields.Flag(Exists("domain_setting s WHERE s.domain = d.id AND s.name = 'relay'"));
        var routing = fields.Number("d.routing");
        var routingLines = fields.TextOrNull(ProfileStore.Lines(
            $"SELECT s.name, s.value FROM domain_setting s WHERE s.domain = d.id AND s.{RoutingStore.NamesRouting}"));
        var tenantLock = fields.Number(HostLockSql.OfTenant);
        var isMxRight = fields.Flag(
            Exists("domain_mx m WHERE m.domain = d.id AND m.name = d.name AND m.state = 'right'"));
        return row => new(new DomainId(id(row)), name(row), new TenantId(tenant(row)), tenantName(row))
        {
            Added = added(row),
            IsInSetup = isInSetup(row),
            Facts = (SetupFacts)facts(row),
            Users = users(row),
            Messages = messages(row),
            HasAliases = hasAliases(row),
            IsRelayed = isRelayed(row),
            Routing = RoutingOf(row),
            TenantLock = (HostLock)tenantLock(row),
            IsMxRight = isMxRight(row),
        };

        DomainRouting RoutingOf(ISqlRow row)
        {
            var domain = new DomainRecord(new DomainId(id(row)), new TenantId(tenant(row)), name(row));
            return RoutingStore.WithRouting(domain, (DomainRouting)routing(row), routingLines(row)).Routing;
        }

        static string Total(string column) =>
            $"(SELECT CAST(coalesce(sum(u.{column}), 0) AS bigint) FROM usage_total u "
            + "WHERE u.month = 0 AND u.scope = d.id)";

        static string Exists(string rows) => $"(SELECT count(*) FROM (SELECT 1 FROM {rows} LIMIT 1) found)";
    }
}
