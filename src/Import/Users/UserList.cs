using System.Globalization;
using MailCluster.Admin.Accounts.LoginNames;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Text;

namespace MailCluster.Import.Users;

/// <summary>The users and aliases that were read from another server's files, with the faults and warnings.</summary>
/// <param name="defaultDomain">Completes names without a domain; null: such a name is a fault.</param>
internal sealed class UserList(string? defaultDomain)
{
    /// <summary>The index in <see cref="Aliases"/> of each alias, by its folded address.</summary>
    private readonly Dictionary<string, int> _aliases = [];
    private readonly Dictionary<string, int> _userLines = [];
    private readonly HashSet<string> _domains = new(StringComparer.OrdinalIgnoreCase);
    private readonly List<(int Line, string Address, string User)> _furtherAddresses = [];

    public List<ImportedUserRow> Users { get; } = [];

    public List<ImportedAliasRow> Aliases { get; } = [];

    /// <summary>Null unless the names without a domain become login names.</summary>
    public List<ImportedLoginName>? LoginNames { get; init; }

    public List<ImportNote> Faults { get; } = [];

    /// <summary>Notes about data that was left out or changed. They do not stop the import.</summary>
    public List<ImportNote> Warnings { get; } = [];

    /// <summary>The lines whose password the old server has locked.</summary>
    public HashSet<int> LockedPasswords { get; } = [];

    /// <summary>The lines of a table that has no column for a user's status.</summary>
    public HashSet<int> WithoutStatus { get; } = [];

    /// <summary>The columns of the file that were ignored.</summary>
    public List<string> Unused { get; } = [];

    /// <summary>The columns from which plans were read.</summary>
    public List<(int Line, string Heading)> PlanColumns { get; } = [];

    /// <summary>True if other programs' names for the <see cref="SettingColumns"/> count too.</summary>
    public bool ReadsOtherNames { get; init; }

    /// <summary>The scheme of passwords without a scheme prefix, or null to use the file format's default.</summary>
    public string? PasswordScheme { get; init; }

    /// <summary>The offset added to the line numbers of the file being read (see <see cref="SourceFiles"/>).</summary>
    public int LineOffset { get; set; }

    /// <summary>The tenant that the row being read names, or null.</summary>
    public string? Tenant { get; set; }

    /// <param name="password">The password in the form of <see cref="ImportedUserRow.Password"/>, or null.</param>
    /// <param name="complete">Adds further values to the row.</param>
    public void AddUser(
        int line, string name, string? password, bool suspended = false, string? quota = null, string? fullName = null,
        Func<ImportedUserRow, ImportedUserRow>? complete = null)
    {
        if (Complete(line, name) is { } address)
        {
            var row = new ImportedUserRow(address, password, suspended, LineOffset + line)
            {
                Name = PersonName.Clean(fullName),
                Quota = quota,
                Tenant = Tenant,
            };
            Users.Add(complete?.Invoke(row) ?? row);
            _userLines.TryAdd(DomainName.FoldAddress(address), line);
        }
    }

    /// <summary>Gives a login name to the user in this line, who must have been added last.</summary>
    public void AddLoginName(int line, string name)
    {
        if (Users is [.., var user] && user.Line == LineOffset + line)
        {
            LoginNames?.Add(new(name, user.Address, user.Line));
        }
    }

    /// <param name="merges">
    /// True if further rows for an alias add targets, as in tables with one target per row.
    /// </param>
    public void AddAlias(int line, string name, IEnumerable<string> targets, bool merges = false)
    {
        var complete = targets.Select(target => Complete(line, target, isOwn: false)).ToList();
        if (Complete(line, name) is not { } address || complete.Contains(null))
        {
            return;
        }

        List<string> spelled = [.. complete.Select(static target => Spell(target!))];
        var key = DomainName.FoldAddress(Spell(address));
        var row = new ImportedAliasRow(Spell(address), spelled, LineOffset + line) { Tenant = Tenant };
        if (_aliases.TryAdd(key, Aliases.Count))
        {
            Aliases.Add(row);
            return;
        }

        // Some servers have an alias from each user to itself. It has no effect, so it never conflicts.
        var known = Aliases[_aliases[key]];
        if (merges && known.Line > LineOffset)
        {
            ((List<string>)known.Targets).AddRange(spelled);
        }
        else if (known.Targets.All(target => DomainName.FoldAddress(target) == key))
        {
            Aliases[_aliases[key]] = row;
        }
        else if (!spelled.TrueForAll(target => DomainName.FoldAddress(target) == key)
            && !spelled.SequenceEqual(known.Targets, StringComparer.OrdinalIgnoreCase))
        {
            var place = known.Line > LineOffset ? $"line {known.Line - LineOffset}"
                : $"line {known.Line} of the file of users";
            Fault(line, $"the alias {address} already has other targets in {place}");
        }
    }

    /// <summary>Adds another address of a user.</summary>
    public void AddFurtherAddress(int line, string address, string user)
    {
        _furtherAddresses.Add((line, address, user));
        AddAlias(line, address, [user]);
    }

    /// <summary>Rejects an extra address that is also a user: the alias would divert that user's mail.</summary>
    public void CheckFurtherAddresses()
    {
        foreach (var (line, address, user) in _furtherAddresses)
        {
            if (_userLines.TryGetValue(DomainName.FoldAddress(address), out var other))
            {
                Fault(line, $"{address} is listed as an address of {user}, but it is the user in line {other}");
            }
        }

        _furtherAddresses.Clear();
    }

    /// <summary>True for --domain and for the domains of the users and aliases that were read so far.</summary>
    public bool HasDomain(string name) =>
        _domains.Contains(name) || name.Equals(defaultDomain, StringComparison.OrdinalIgnoreCase);

    public void Fault(int line, string reason) => Faults.Add(new ImportNote(LineOffset + line, reason));

    public void Warn(int line, string reason) => Warnings.Add(new ImportNote(LineOffset + line, reason));

    /// <summary>Returns the name with its domain, or null after adding a fault.</summary>
    public string? Complete(int line, string name, bool isOwn = true)
    {
        // Some writing systems need the joiners. Other invisible characters come from copying and cannot be typed.
        if (name.FirstOrDefault(static each => each is not ('\u200C' or '\u200D')
            && char.GetUnicodeCategory(each) == UnicodeCategory.Format) is not '\0' and var invisible)
        {
            Fault(line, $"{name} contains the invisible character U+{(int)invisible:X4}");
            return null;
        }

        if (!name.Contains('@') && defaultDomain is null)
        {
            Fault(line, $"{name} has no domain; give one with --domain");
            return null;
        }

        var address = name.Contains('@') ? name : $"{name}@{defaultDomain}";
        if (isOwn)
        {
            _domains.Add(address[(address.LastIndexOf('@') + 1)..]);
        }

        return address;
    }

    /// <summary>Converts "@domain", the catch-all syntax of other servers, to "*@domain".</summary>
    private static string Spell(string address) => address.StartsWith('@') ? "*" + address : address;
}
