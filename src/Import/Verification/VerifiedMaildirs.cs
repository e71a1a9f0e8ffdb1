using System.Text.RegularExpressions;
using MailCluster.Admin.Accounts.Users;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Domains;

namespace MailCluster.Import.Verification;

/// <summary>The Maildirs that a path with %u, %n and %d names.</summary>
/// <param name="pathOf">Returns the path for an address.</param>
internal sealed partial class VerifiedMaildirs(
    AdminClient client, string pattern, Func<string, string> pathOf, string? uidlFormat) : IVerifiedSource
{
    public IInventoryReader Open(string address) => new MaildirInventory(pathOf(address), uidlFormat);

    public async Task<List<Difference>> CompareUsersAsync(MoveScope scope, CancellationToken cancel)
    {
        List<Difference> missing;
        try
        {
            missing = [.. scope.FindMissing(scope.Domains.SelectMany(AddressesIn), "It has a Maildir")];
        }
        catch (Exception fault) when (MaildirTree.IsFileFault(fault))
        {
            return [new(Difference.Unreadable, "users", pattern, fault.Message)];
        }

        if (missing.Count == 0 || Variable().Matches(pattern).Any(static each => each.Value is "%u" or "%d"))
        {
            return missing;
        }

        // The path names no domain, so a Maildir may belong to a user of any domain here.
        var names = scope.Users.Select(NameOf).ToHashSet(StringComparer.OrdinalIgnoreCase);
        foreach (var domain in (await client.ListAsync("domains", DomainJson.Default.PageDomainView, cancel))
            .Where(domain => !scope.Domains.Contains(domain.Name)))
        {
            var users = await client.ListAsync(
                $"domains/{AdminClient.Escape(domain.Name)}/users", UserJson.Default.PageUserView, cancel);
            names.UnionWith(users.Select(static user => NameOf(user.Address)));
        }

        return missing.FindAll(each => names.Add(NameOf(each.Name)));
    }

    private static string NameOf(string address) => address[..address.LastIndexOf('@')];

    [GeneratedRegex("%.")]
    private static partial Regex Variable();

    /// <summary>Lists the first level of the path that depends on the user, and tries each name there.</summary>
    private IEnumerable<string> AddressesIn(string domain)
    {
        var parts = Variable().Replace(pattern, match => match.Value switch
        {
            "%u" => $"\0@{domain}",
            "%n" => "\0",
            "%d" => domain,
            _ => "%",
        }).Split('\0');
        var start = parts[0].LastIndexOf('/') + 1;
        var (directory, before, after) = ($"{parts[0][..start]}.", parts[0][start..], parts[1].Split('/')[0]);
        return
            from entry in Directory.Exists(directory) ? new DirectoryInfo(directory).GetDirectories() : []
            where entry.Name.Length > before.Length + after.Length
                && entry.Name.StartsWith(before, StringComparison.Ordinal)
                && entry.Name.EndsWith(after, StringComparison.Ordinal)
            let name = entry.Name[before.Length..^after.Length]
            where MaildirTree.IsFolder(string.Join(name, parts))
            select $"{name}@{domain}";
    }
}
