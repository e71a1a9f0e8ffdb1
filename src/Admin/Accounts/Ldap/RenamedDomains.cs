using MailCluster.Actors.Storage;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Accounts.Ldap;

namespace MailCluster.Admin.Accounts.Ldap;

/// <summary>Reads a renamed domain's old name in a directory as the new one, so that no sync undoes a rename.</summary>
internal sealed class RenamedDomains
{
    public RenamedDomains(DirectoryContents directory, TenantContents tenant)
    {
        // Once no user or group has the old name, a contact with that name is somebody outside.
        var used = tenant.FormerNames.Count == 0 ? [] : directory.Users
            .SelectMany(static user => user.Primary.Concat(user.Further))
            .Concat(directory.Groups.SelectMany(static group => group.Addresses)).Select(DomainOf).ToHashSet();
        foreach (var former in tenant.FormerNames.Where(former => used.Contains(former.Name)))
        {
            var namesake = tenant.Domains.FirstOrDefault(domain => DomainName.ToAscii(domain.Name) == former.Name);
            if (tenant.Domains.FirstOrDefault(domain => domain.Id == former.Domain) is { } renamed
                && (namesake is null || tenant.Aliases.Any(alias => PassesOn(alias, namesake, renamed))))
            {
                _ = ByOldName.TryAdd(former.Name, renamed);
            }
        }
    }

    public Dictionary<string, DomainRecord> ByOldName { get; } = [];

    public string Current(string address) => ByOldName.TryGetValue(DomainOf(address), out var domain)
        ? address[..(address.LastIndexOf('@') + 1)] + domain.Name : address;

    private static string DomainOf(string address) => DomainName.ToAscii(address[(address.LastIndexOf('@') + 1)..]);

    /// <summary>Without this catch-all, the old name has become a domain in its own right.</summary>
    private static bool PassesOn(StoredAlias alias, DomainRecord from, DomainRecord to) =>
        alias.Address == new HostedAddress(from, AliasRecord.CatchAll)
        && alias.Targets.Any(target => DomainName.FoldAddress(target) == DomainName.FoldAddress($"*@{to.Name}"));
}
