using MailCluster.Frontend.Admin;

namespace MailCluster.Frontend.Import.Users;

/// <summary>What a file of another server says of users and aliases, with all that is wrong in it.</summary>
/// <param name="defaultDomain">Of names without one; null: they are a fault.</param>
internal sealed class UserList(string? defaultDomain)
{
    private static readonly char[] Separators = [' ', '\t', ',', ';', '|', '\r', '\n'];

    public List<ImportedUserRow> Users { get; } = [];

    public List<ImportedAliasRow> Aliases { get; } = [];

    public List<ImportNote> Faults { get; } = [];

    /// <summary>Columns of the file that nothing is taken from.</summary>
    public List<string> Unused { get; } = [];

    /// <param name="password">As <see cref="ImportedUserRow.Password"/>; null: none.</param>
    public void AddUser(int line, string name, string? password, bool suspended = false)
    {
        if (Complete(line, name) is { } address)
        {
            Users.Add(new ImportedUserRow(address, password, suspended, line));
        }
    }

    public void AddAlias(int line, string name, IEnumerable<string> targets)
    {
        var complete = targets.Select(target => Complete(line, target)).ToList();
        if (Complete(line, name) is { } address && complete.TrueForAll(target => target is not null))
        {
            Aliases.Add(new ImportedAliasRow(Spell(address), [.. complete.Select(target => Spell(target!))], line));
        }
    }

    public void Fault(int line, string reason) => Faults.Add(new ImportNote(line, reason));

    /// <summary>
    /// Addresses of one field. Exchange puts "SMTP:" and "smtp:" before them and lists names of other systems too.
    /// </summary>
    public static IEnumerable<string> Split(string field)
    {
        foreach (var word in field.Split(Separators, StringSplitOptions.RemoveEmptyEntries))
        {
            var colon = word.IndexOf(':', StringComparison.Ordinal);
            if (colon < 0)
            {
                yield return word;
            }
            else if (word.AsSpan(0, colon).Equals("smtp", StringComparison.OrdinalIgnoreCase))
            {
                yield return word[(colon + 1)..];
            }
        }
    }

    /// <summary>"@domain" is how other servers write the catch-all.</summary>
    private static string Spell(string address) => address.StartsWith('@') ? "*" + address : address;

    private string? Complete(int line, string name)
    {
        if (name.Contains('@'))
        {
            return name;
        }

        if (defaultDomain is null)
        {
            Fault(line, $"{name} has no domain; --domain says which it is");
            return null;
        }

        return $"{name}@{defaultDomain}";
    }
}
