using MailCluster.Actors.Storage;
using MailCluster.Shared.Text;

namespace MailCluster.Storage.Stores.Migration;

/// <summary>The kind of entry that already uses a name.</summary>
internal enum TakenBy
{
    User,

    /// <summary>The postmaster that was created with its domain and has no password. An import may set one.</summary>
    EmptyPostmaster,

    Alias,
}

/// <summary>A domain in an import, with the users and aliases to add to it.</summary>
internal sealed record PlannedDomain(string Name, int Line)
{
    /// <summary>The existing domain, or null if it must be created.</summary>
    public DomainRecord? Record { get; set; }

    public string? Tenant { get; set; }

    /// <summary>The case-folded local parts of the import's users and aliases in this domain.</summary>
    public HashSet<string> Names { get; } = [];

    public Dictionary<string, TakenBy> Users { get; } = [];

    public HashSet<string> Aliases { get; } = [];

    public List<ImportedUser> NewUsers { get; } = [];

    public List<ImportedAlias> NewAliases { get; } = [];

    /// <summary>Records an existing user. Only a postmaster without a password may be imported again.</summary>
    public void AddExisting(string folded, bool hasNoPassword) =>
        Users[folded] = hasNoPassword && folded == ImportPlan.Postmaster ? TakenBy.EmptyPostmaster : TakenBy.User;
}

/// <summary>
/// Validates an import before anything is written. The caller supplies the existing entries, read inside the
/// transaction that will write.
/// </summary>
internal sealed class ImportPlan
{
    public const string Postmaster = "postmaster";

    private readonly DirectoryImport _import;
    private readonly Dictionary<string, PlannedDomain> _domains = [];
    private readonly List<ImportFault> _faults = [];
    private int _kept;

    public ImportPlan(DirectoryImport import)
    {
        _import = import;
        foreach (var (line, localPart, domain) in import.Users.Select(user => (user.Line, user.LocalPart, user.Domain))
            .Concat(import.Aliases.Select(alias => (alias.Line, alias.LocalPart, alias.Domain))))
        {
            var key = Key(domain);
            _domains.TryAdd(key, new PlannedDomain(domain, line));
            _domains[key].Names.Add(Folded.LocalPart(localPart));
        }
    }

    public IReadOnlyCollection<PlannedDomain> Domains => _domains.Values;

    /// <summary>
    /// The tenant of the domains that the import gives no other. Valid once the existing domains have been looked up.
    /// </summary>
    public string Tenant =>
        field ??= _import.Tenant
            ?? (_domains.Values.MinBy(domain => domain.Line) is { } first ? first.Tenant ?? first.Name : "");

    /// <summary>How many more users each tenant may have, by its case-folded name.</summary>
    public Dictionary<string, long> UsersLeft { get; } = [];

    /// <summary>How many more domains each tenant may have that gets new ones.</summary>
    public Dictionary<string, long> DomainsLeft { get; } = [];

    public string TenantOf(PlannedDomain domain) => _import.Owners?.GetValueOrDefault(Key(domain.Name)) ?? Tenant;

    /// <summary>True if the import leaves this existing user unchanged. Valid once the users have been read.</summary>
    public bool Skips(ImportedUser user) => _import.KeepsExisting
        && _domains[Key(user.Domain)].Users.TryGetValue(Folded.LocalPart(user.LocalPart), out var taken)
        && taken == TakenBy.User;

    public static string OtherForm(string domain) => DomainName.OtherForm(Folded.Domain(domain)) ?? domain;

    /// <summary>Validates the import. Call it after the existing entries have been filled in.</summary>
    public ImportResult Judge()
    {
        if (_domains.Count == 0)
        {
            return new ImportResult(0, 0, 0, 0, []);
        }

        foreach (var domain in _domains.Values)
        {
            var tenant = TenantOf(domain);
            if (domain.Tenant is { } owner && Folded.Tenant(owner) != Folded.Tenant(tenant))
            {
                _faults.Add(new ImportFault(
                    domain.Line, $"the domain {domain.Name} belongs to another tenant, {owner}, not to {tenant}"));
            }

            if (domain.Record is null)
            {
                domain.Users.TryAdd(Postmaster, TakenBy.EmptyPostmaster);
            }
        }

        JudgeAliases(JudgeUsers());
        foreach (var tenant in _domains.Values.GroupBy(domain => Folded.Tenant(TenantOf(domain))))
        {
            if (tenant.Where(static domain => domain.Record is null)
                .Skip((int)DomainsLeft.GetValueOrDefault(tenant.Key, int.MaxValue)).FirstOrDefault() is { } extra)
            {
                _faults.Add(new ImportFault(
                    extra.Line, $"{extra.Name} would exceed the domain limit of the tenant {TenantOf(extra)}"));
            }

            var left = Math.Max(UsersLeft.GetValueOrDefault(tenant.Key, long.MaxValue), 0);
            var added = tenant.SelectMany(domain => domain.NewUsers)
                .Where(user => Folded.LocalPart(user.LocalPart) != Postmaster).OrderBy(user => user.Line).ToArray();
            if (added.Length > left)
            {
                _faults.Add(new ImportFault(
                    added[left].Line,
                    $"the tenant {TenantOf(tenant.First())} may have {left} more users, "
                        + $"but the import adds {added.Length}"));
            }
        }

        return new ImportResult(
            _domains.Values.Count(domain => domain.Record is null),
            _domains.Values.Sum(domain => domain.NewUsers.Count),
            _domains.Values.Sum(domain => domain.NewAliases.Count),
            _kept,
            [.. _faults.OrderBy(fault => fault.Line)])
        {
            Added = [.. _domains.Values.SelectMany(domain => domain.NewUsers).OrderBy(user => user.Line)],
        };
    }

    // The ASCII and Unicode forms of a name are the same domain.
    private static string Key(string domain) => DomainName.ToAscii(Folded.Domain(domain));

    /// <returns>The source line of each imported user.</returns>
    private Dictionary<(PlannedDomain, string), int> JudgeUsers()
    {
        var lines = new Dictionary<(PlannedDomain, string), int>();
        foreach (var user in _import.Users)
        {
            var domain = _domains[Key(user.Domain)];
            var name = Folded.LocalPart(user.LocalPart);
            var address = $"{user.LocalPart}@{user.Domain}";
            if (!lines.TryAdd((domain, name), user.Line))
            {
                _faults.Add(new ImportFault(
                    user.Line, $"the user {address} already appears in line {lines[(domain, name)]}"));
            }
            else if (domain.Users.TryGetValue(name, out var taken) && taken == TakenBy.User)
            {
                Meet(user.Line, $"the user {address} already exists");
            }
            else if (domain.Aliases.Contains(name))
            {
                _faults.Add(new ImportFault(user.Line, $"{address} is an alias; remove it first"));
            }
            else
            {
                domain.NewUsers.Add(user);
            }
        }

        return lines;
    }

    /// <summary>
    /// An alias takes precedence over a user of the same name, which is how other servers forward a user's mail. An
    /// alias that points only to itself is ignored, because some servers write one for every user.
    /// </summary>
    private void JudgeAliases(Dictionary<(PlannedDomain, string), int> users)
    {
        var lines = new Dictionary<(PlannedDomain, string), int>();
        foreach (var alias in _import.Aliases)
        {
            var domain = _domains[Key(alias.Domain)];
            var name = Folded.LocalPart(alias.LocalPart);
            var address = $"{alias.LocalPart}@{alias.Domain}";
            if (alias.Targets.All(target => IsSame(target, name, domain)))
            {
                if (!domain.Users.ContainsKey(name) && !users.ContainsKey((domain, name)))
                {
                    _faults.Add(new ImportFault(
                        alias.Line, $"the alias {address} points only to itself, and no user has this address"));
                }
            }
            else if (!lines.TryAdd((domain, name), alias.Line))
            {
                _faults.Add(new ImportFault(
                    alias.Line, $"the alias {address} already appears in line {lines[(domain, name)]}"));
            }
            else if (domain.Aliases.Contains(name))
            {
                Meet(alias.Line, $"the alias {address} already exists");
            }
            else
            {
                domain.NewAliases.Add(alias);
            }
        }
    }

    private void Meet(int line, string reason)
    {
        if (_import.KeepsExisting)
        {
            _kept++;
        }
        else
        {
            _faults.Add(new ImportFault(line, reason));
        }
    }

    private static bool IsSame(string address, string name, PlannedDomain domain)
    {
        var at = address.LastIndexOf('@');
        return at > 0 && Folded.LocalPart(address[..at]) == name && Key(address[(at + 1)..]) == Key(domain.Name);
    }
}
