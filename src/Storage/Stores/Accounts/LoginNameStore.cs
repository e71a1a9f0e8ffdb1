using System.Collections.Immutable;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Upgrades;

namespace MailCluster.Storage.Stores.Accounts;

/// <param name="Name">In lower case.</param>
internal sealed record LoginNameRow(string Name, LoginNameHolder Holder);

/// <summary>A name that a user is to get.</summary>
/// <param name="Name">In lower case.</param>
/// <param name="Domain">Null if the user's domain does not exist.</param>
internal sealed record WantedLoginName(string Name, string LocalPart, DomainRecord? Domain);

internal enum LoginNameResult
{
    Added,

    /// <summary>The user has the name already.</summary>
    Present,
    NoUser,

    /// <summary>Another user has the name.</summary>
    Taken,

    /// <summary>The user would have more than <see cref="LoginNameText.PerUserMax"/> names.</summary>
    TooMany,
}

/// <summary>
/// Stores login names and the default domain. Both refer to ids, so they follow renames and moves. A removed user's
/// names are hidden with the user, and a trigger deletes one when another user gets it.
/// </summary>
internal sealed class LoginNameStore(ISqlEngine engine) : ILoginNameStore
{
    private const string Rows = """
        SELECT n.name, a.id, a.local_part || '@' || d.name
        FROM login_name n CROSS JOIN account a CROSS JOIN domain d WHERE a.id = n.account AND d.id = a.domain
        """;

    private const string Settings = """
        SELECT (SELECT d.name FROM domain d WHERE d.id = (SELECT l.domain FROM default_login_domain l WHERE l.id = 1)),
            (SELECT min(name) FROM login_name)
        """;

    private const string Accounts = """
        SELECT a.folded, a.id, (SELECT count(*) FROM login_name n WHERE n.account = a.id)
        FROM account a WHERE a.domain = $1 AND a.folded = ANY ($2)
        """;

    private const string SetDefault = """
        INSERT INTO default_login_domain (id, domain) VALUES (1, $1)
        ON CONFLICT (id) DO UPDATE SET domain = excluded.domain WHERE default_login_domain.domain <> excluded.domain
        """;

    /// <summary>Returns why an import or a restore cannot add a saved name, or null.</summary>
    public static async ValueTask<string?> FindObstacleAsync(ISqlSession session, SavedRow row)
    {
        if (await UpgradeStore.FindImportObstacleAsync(session).ConfigureAwait(false) is { } upgrading)
        {
            return upgrading;
        }

        return await FindAsync(session, row["name"]).ConfigureAwait(false) is null ? null : "another user has the name";
    }

    public ValueTask<LoginNameSettings> ReadSettingsAsync(CancellationToken cancellationToken) =>
        engine.ReadByIndexAsync(
            static async session => (await session
                .LookUpAsync(Settings, static row => new LoginNameSettings(row.TextOrNull(0), !row.IsNull(1)))
                .ConfigureAwait(false))[0],
            cancellationToken);

    public ValueTask<LoginNameHolder?> FindHolderAsync(string name, CancellationToken cancellationToken) =>
        engine.ReadByIndexAsync(
            async session => (await session.LookUpAsync($"{Rows} AND n.name = $1", Read, name).ConfigureAwait(false))
                .FirstOrDefault()?.Holder,
            cancellationToken);

    public ValueTask<ImmutableArray<LoginNameRow>> ListAsync(string after, int limit, CancellationToken cancel) =>
        engine.ReadAsync(
            session => session.ListAsync($"{Rows} AND n.name > $1 ORDER BY n.name LIMIT $2", Read, after, limit),
            cancel);

    public ValueTask<ImmutableArray<string>> ListAsync(AccountId user, CancellationToken cancel) => engine.ReadAsync(
        session => session.ListAsync(
            "SELECT name FROM login_name WHERE account = $1 ORDER BY name", static row => row.Text(0), user.Value),
        cancel);

    /// <summary>Returns those of the names that are also the local part of a user in the domain.</summary>
    public ValueTask<ImmutableArray<string>> ListUsersAsync(DomainId domain, string[] names, CancellationToken stop) =>
        engine.ReadAsync(session => session.ListAsync(Accounts, static row => row.Text(0), domain.Value, names), stop);

    /// <summary>Returns what <see cref="AddAsync"/> would return.</summary>
    public async ValueTask<LoginNameResult[]> CheckAsync(WantedLoginName[] wanted, CancellationToken cancel)
    {
        var plan = await engine.ReadAsync(session => PlanAsync(session, wanted), cancel).ConfigureAwait(false);
        return Array.ConvertAll(plan, static one => one.Verdict);
    }

    /// <summary>Adds the names of the users that exist. It adds none if one is taken, or is one too many.</summary>
    /// <param name="wanted">Each name occurs once.</param>
    public async Task<LoginNameResult[]> AddAsync(WantedLoginName[] wanted, CancellationToken cancel)
    {
        // The host's scope makes the changes of all tenants' names run one at a time.
        var domains = wanted.Select(static one => one.Domain).OfType<DomainRecord>();
        var scope = DirectoryScope.Host with { Domains = [.. domains.Select(static one => one.Id.Value).Distinct()] };
        var plan = await engine.ChangeAsync(scope, session => InsertAsync(session, wanted), static _ => default, cancel)
            .ConfigureAwait(false);
        return Array.ConvertAll(plan, static one => one.Verdict);
    }

    public Task<DirectoryChange> RemoveAsync(string name, AccountRecord user, CancellationToken cancel) =>
        engine.ChangeAsync(
            DirectoryScope.Of(user), ChangeNotice.Of(user),
            session => session.ChangeRowAsync(
                "DELETE FROM login_name WHERE name = $1 AND account = $2", name, user.Id.Value),
            cancel);

    /// <param name="domain">Null removes the default.</param>
    public Task SetDefaultAsync(DomainId? domain, CancellationToken cancel) => engine.ChangeAsync(
        DirectoryScope.Host,
        session => domain is { } id
            ? session.RunAsync(SetDefault, id.Value) : session.RunAsync("DELETE FROM default_login_domain"),
        static _ => ChangeNotice.OfHost(Topics.Private), cancel);

    private static LoginNameRow Read(ISqlRow row) => new(row.Text(0), new(new(row.Number(1)), row.Text(2)));

    private static ValueTask<LoginNameRow?> FindAsync(ISqlSession session, string name) =>
        session.FindAsync($"{Rows} AND n.name = $1", Read, name);

    private static async ValueTask<Planned[]> InsertAsync(ISqlSession session, WantedLoginName[] wanted)
    {
        var plan = await PlanAsync(session, wanted).ConfigureAwait(false);
        var added = Array.FindAll(plan, static one => one.Verdict == LoginNameResult.Added);
        if (added is [] || plan.Any(static one => one.Verdict is LoginNameResult.Taken or LoginNameResult.TooMany))
        {
            return plan;
        }

        var counts = await session.RunEachAsync(
            "INSERT INTO login_name (name, account) VALUES ($1, $2) ON CONFLICT DO NOTHING",
            added.Select(static one => new object?[] { one.Wanted.Name, one.Account })).ConfigureAwait(false);
        foreach (var (one, count) in added.Zip(counts))
        {
            // An import of settings does not wait for the host's scope, and may just have taken the name.
            one.Verdict = count == 0 ? LoginNameResult.Taken : one.Verdict;
            var address = $"{one.Wanted.LocalPart}@{one.Wanted.Domain!.Name}";
            DirectorySession.Announce(session, ChangeNotice.Of(new AccountId(one.Account), address, Topics.Directory));
        }

        return plan;
    }

    private static async ValueTask<Planned[]> PlanAsync(ISqlSession session, WantedLoginName[] wanted)
    {
        var plan = Array.ConvertAll(wanted, static one => new Planned(one));
        var present = await session.ListAsync(
            $"{Rows} AND n.name = ANY ($1)", Read, (object)Array.ConvertAll(wanted, static one => one.Name))
            .ConfigureAwait(false);
        var holders = present.ToDictionary(static row => row.Name, static row => row.Holder.Account.Value);
        foreach (var ofDomain in plan.GroupBy(static one => one.Wanted.Domain?.Id))
        {
            var ofUser = ofDomain.ToLookup(static one => Folded.LocalPart(one.Wanted.LocalPart));
            ImmutableArray<(string Folded, long Id, long Names)> users = [];
            if (ofDomain.Key is { } domain)
            {
                users = await session.ListAsync(
                    Accounts, static row => (row.Text(0), row.Number(1), row.Number(2)), domain.Value,
                    ofUser.Select(static same => same.Key).ToArray()).ConfigureAwait(false);
            }

            var byName = users.ToDictionary(static user => user.Folded);
            foreach (var same in ofUser)
            {
                var user = byName.GetValueOrDefault(same.Key);
                Judge(same, user.Id, user.Names, holders);
            }
        }

        return plan;
    }

    /// <param name="account">0 if the user does not exist.</param>
    private static void Judge(IEnumerable<Planned> ofUser, long account, long names, Dictionary<string, long> holders)
    {
        foreach (var one in ofUser)
        {
            one.Account = account;
            if (holders.TryGetValue(one.Wanted.Name, out var holder))
            {
                one.Verdict = holder == account ? LoginNameResult.Present : LoginNameResult.Taken;
            }
            else if (++names > LoginNameText.PerUserMax)
            {
                one.Verdict = LoginNameResult.TooMany;
            }
            else
            {
                one.Verdict = account == 0 ? LoginNameResult.NoUser : LoginNameResult.Added;
            }
        }
    }

    private sealed class Planned(WantedLoginName wanted)
    {
        public WantedLoginName Wanted => wanted;

        public long Account { get; set; }

        public LoginNameResult Verdict { get; set; }
    }
}
