using MailCluster.Actors.Storage;
using MailCluster.Shared.Text;

namespace MailCluster.Storage.Stores;

/// <summary>What has a name already.</summary>
internal enum TakenBy
{
    User,

    /// <summary>The postmaster that came with its domain, who has no password: it takes one.</summary>
    EmptyPostmaster,

    Alias,
}

/// <summary>A domain of an import with what is to be written into it.</summary>
internal sealed record PlannedDomain(string Name, int Line)
{
    /// <summary>Null: it is to be made.</summary>
    public DomainRecord? Record { get; set; }

    public string? Tenant { get; set; }

    /// <summary>The folded local parts of the import's users and aliases in this domain.</summary>
    public HashSet<string> Names { get; } = [];

    public Dictionary<string, TakenBy> Users { get; } = [];

    public HashSet<string> Aliases { get; } = [];

    public List<ImportedUser> NewUsers { get; } = [];

    public List<ImportedAlias> NewAliases { get; } = [];

    /// <summary>Notes a user who exists already. Only a postmaster without a password may be imported.</summary>
    public void AddExisting(string folded, bool hasNoPassword) =>
        Users[folded] = hasNoPassword && folded == ImportPlan.Postmaster ? TakenBy.EmptyPostmaster : TakenBy.User;
}

/// <summary>
/// Judges an import before anything is written, the same for both engines: they tell what is there, inside the
/// transaction that writes.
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

    /// <summary>Whose all domains are, once it is told which are there.</summary>
    public string Tenant =>
        _import.Tenant
            ?? (_domains.Values.MinBy(domain => domain.Line) is { } first ? first.Tenant ?? first.Name : "");

    /// <summary>Users that the tenant may still get.</summary>
    public long UsersLeft { get; set; } = long.MaxValue;

    public static string OtherForm(string domain) => DomainName.OtherForm(Folded.Domain(domain)) ?? domain;

    /// <summary>Once what is there has been told.</summary>
    public ImportResult Judge()
    {
        if (_domains.Count == 0)
        {
            return new ImportResult(0, 0, 0, 0, []);
        }

        var tenant = Tenant;
        foreach (var domain in _domains.Values)
        {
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
        var added = _domains.Values.SelectMany(domain => domain.NewUsers)
            .Where(user => Folded.LocalPart(user.LocalPart) != Postmaster).OrderBy(user => user.Line).ToArray();
        if (added.Length > UsersLeft)
        {
            _faults.Add(new ImportFault(
                added[(int)Math.Max(UsersLeft, 0)].Line,
                $"the tenant {Tenant} may have {Math.Max(UsersLeft, 0)} more users, "
                    + $"but the import adds {added.Length}"));
        }

        return new ImportResult(
            _domains.Values.Count(domain => domain.Record is null),
            _domains.Values.Sum(domain => domain.NewUsers.Count),
            _domains.Values.Sum(domain => domain.NewAliases.Count),
            _kept,
            [.. _faults.OrderBy(fault => fault.Line)]);
    }

    // Both forms of a name are one domain.
    private static string Key(string domain) => DomainName.ToAscii(Folded.Domain(domain));

    /// <returns>The line of each user of the import.</returns>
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
    /// An alias goes before a user of its name: that is how other servers forward a user's mail. One that only names
    /// itself is what some of them write for each user, and says nothing.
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
