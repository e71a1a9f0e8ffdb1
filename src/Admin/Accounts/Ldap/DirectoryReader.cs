using System.Globalization;
using MailCluster.Remote.Ldap;

namespace MailCluster.Admin.Accounts.Ldap;

/// <summary>Reads users and groups from one server. It returns all of them, with any flaws, or fails.</summary>
internal sealed class DirectoryReader(LdapConnection connection, DirectorySettings settings, DateTimeOffset now)
{
    /// <summary>Active Directory's default limit is 1,000, and OpenLDAP's is 500.</summary>
    public const int PageSize = 500;

    public const int EntriesMax = 1_000_000;

    private const long BytesMax = 256L << 20;

    /// <summary>LDAP_CAP_ACTIVE_DIRECTORY_OID ([MS-ADTS] §3.1.1.3.4.3.1).</summary>
    private const string ActiveDirectoryCapability = "1.2.840.113556.1.4.800";

    private const string MemberRange = "member;range=";

    private static readonly LdapFilter Any = LdapFilter.Parse("(objectClass=*)");

    private static readonly LdapFilter Contacts = LdapFilter.Parse("(&(objectCategory=person)(objectClass=contact))");

    private static readonly LdapFilter OtherRecipients =
        LdapFilter.Parse("(|(objectClass=msExchDynamicDistributionList)(objectClass=publicFolder))");

    /// <summary>Every search from the root of an Active Directory domain refers to these. They hold no users.</summary>
    private static readonly string[] SystemPartitions =
        ["/CN=Configuration,", "/DC=DomainDnsZones,", "/DC=ForestDnsZones,"];

    private readonly DirectoryContents _contents = new();
    private readonly HashSet<string> _referrals = [];
    private int _entries;

    /// <summary>Reads the server's root entry (RFC 4512 §5.1) to tell Active Directory from other servers.</summary>
    public async Task<DirectorySchema> DetectAsync(CancellationToken cancellationToken)
    {
        // Some versions of Authentik announce Active Directory's capability without having its schema.
        var isActiveDirectory = false;
        await SearchAsync(
            new("", LdapScope.Base, Any, ["supportedCapabilities", "vendorName"]),
            root => isActiveDirectory = root.Texts("supportedCapabilities").Contains(ActiveDirectoryCapability)
                && root.Text("vendorName") != "goauthentik.io",
            cancellationToken);
        return new(settings, isActiveDirectory);
    }

    /// <summary>Fails unless the bind account can read the search base.</summary>
    public Task CheckBaseAsync(CancellationToken cancellationToken) =>
        SearchAsync(new(settings.SearchBase, LdapScope.Base, Any, ["1.1"]), static _ => { }, cancellationToken);

    public async Task<DirectoryContents> ReadAsync(CancellationToken cancellationToken)
    {
        connection.BytesLeft = BytesMax;
        var schema = await DetectAsync(cancellationToken);
        await SearchAsync(
            Paged(schema.UserFilter, [.. schema.UserAttributes]),
            entry => _contents.Users.Add(schema.UserOf(entry, now)), cancellationToken);
        if (_contents.Users.TrueForAll(static user => user.Key.Length == 0)
            && _contents.Users.Find(static user => !user.Primary.IsEmpty) is { } example)
        {
            throw new LdapException(
                $"No user, such as {LdapException.Quote(example.Name)}, has a permanent id in "
                + $"{settings.IdAttribute ?? "objectGUID, entryUUID, nsUniqueId or ipaUniqueID"}. Allow the bind "
                + "account to read that attribute, or name another with --id-attribute.");
        }

        var unfinished = new List<(DirectoryGroup Group, int Next)>();
        await SearchAsync(Paged(schema.GroupFilter, [.. schema.GroupAttributes]), entry =>
        {
            var group = schema.GroupOf(entry);
            _contents.Groups.Add(group);
            if (AddRange(group, entry) is { } next)
            {
                unfinished.Add((group, next));
            }
        }, cancellationToken);
        foreach (var (group, next) in unfinished)
        {
            group.IsIncomplete = !await TryReadRangesAsync(group, next, cancellationToken);
        }

        if (schema.IsActiveDirectory)
        {
            await SearchAsync(
                Paged(Contacts, [.. schema.MailAttributes]),
                entry => _contents.Contacts.AddRange(schema.ContactOf(entry) is { } contact ? [contact] : []),
                cancellationToken);
            await SearchAsync(
                Paged(OtherRecipients, ["mail", "proxyAddresses"]),
                entry => _contents.Unsupported.AddRange(schema.AddressesOf(entry)), cancellationToken);
        }

        return _contents;
    }

    /// <summary>
    /// Active Directory returns a long list in parts, named like "member;range=0-1499". The last part ends with "*"
    /// ([MS-ADTS] §3.1.1.3.1.3.3).
    /// </summary>
    /// <returns>The start of the next part, or null.</returns>
    private static int? AddRange(DirectoryGroup group, LdapEntry entry)
    {
        if (entry.Attributes.Keys.FirstOrDefault(
            static name => name.StartsWith(MemberRange, StringComparison.OrdinalIgnoreCase)) is not { } range)
        {
            return null;
        }

        group.Members.AddRange(entry.Texts(range));
        return int.TryParse(range.AsSpan(range.LastIndexOf('-') + 1), CultureInfo.InvariantCulture, out var last)
            ? last + 1 : null;
    }

    /// <returns>False if the group has vanished or been moved meanwhile, or if the server repeats a part.</returns>
    private async Task<bool> TryReadRangesAsync(DirectoryGroup group, int start, CancellationToken cancellationToken)
    {
        while (true)
        {
            var (next, isFound) = ((int?)null, false);
            try
            {
                await SearchAsync(
                    new(group.Name, LdapScope.Base, Any, [FormattableString.Invariant($"{MemberRange}{start}-*")]),
                    entry => (next, isFound) = (AddRange(group, entry), true), cancellationToken);
            }
            catch (LdapException e) when (e.Code is not (null or LdapCode.Busy or LdapCode.Unavailable))
            {
                return false;
            }

            if (next is null || next <= start)
            {
                return isFound && next is null;
            }

            start = next.Value;
        }
    }

    private LdapSearch Paged(LdapFilter filter, string[] attributes) =>
        new(settings.SearchBase, LdapScope.Subtree, filter, [.. attributes.Distinct()], PageSize);

    private Task SearchAsync(LdapSearch search, Action<LdapEntry> found, CancellationToken cancellationToken) =>
        connection.SearchAsync(search, response =>
        {
            if (++_entries > EntriesMax)
            {
                throw new LdapException($"There are more than {EntriesMax} entries. Use a narrower search base.");
            }

            if (response is LdapEntry entry)
            {
                found(entry);
            }
            else if (response is LdapReference { Url: var url } && _referrals.Add(url)
                && !SystemPartitions.Any(partition => url.Contains(partition, StringComparison.OrdinalIgnoreCase)))
            {
                _contents.Warnings.Add(url, "The referral was not followed, so the entries there are not copied.");
            }
        }, cancellationToken);
}
