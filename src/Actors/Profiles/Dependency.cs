using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Text;

namespace MailCluster.Actors.Profiles;

/// <summary>Names notices that make a cached value stale.</summary>
/// <param name="Topic">A single topic, or None for every notice about the object.</param>
internal readonly record struct Dependency(NoticeKind Kind, long Id, string? Name, Topics Topic)
{
    public static Dependency Any(NoticeKind kind, Topics topic = Topics.None) => new(kind, 0, null, topic);

    public static Dependency Of(AccountId account) => new(NoticeKind.Account, account.Value, "", Topics.None);

    public static Dependency Of(DomainId domain) => new(NoticeKind.Domain, domain.Value, "", Topics.None);

    /// <param name="tenant">0 for the host.</param>
    public static Dependency Of(TenantId tenant, Topics topic = Topics.None) =>
        tenant == default ? Any(NoticeKind.Host, topic) : new(NoticeKind.Tenant, tenant.Value, "", topic);

    public static Dependency OfAddress(string address) =>
        new(NoticeKind.Account, 0, DomainName.FoldAddress(address), Topics.None);

    /// <param name="name">The domain, or an address in it.</param>
    public static Dependency OfDomain(string name, Topics topic = Topics.None) =>
        new(NoticeKind.Domain, 0, DomainName.ToAscii(name[(name.LastIndexOf('@') + 1)..]), topic);

    /// <param name="plan">For null, the result matches no notice.</param>
    public static Dependency OfPlan(string? plan, Topics topic = Topics.None) =>
        new(NoticeKind.Plan, 0, plan ?? "", topic);

    /// <summary>Lists what can give an address another meaning.</summary>
    public static Dependency[] OfName(string address) => [OfAddress(address), OfDomain(address, Topics.Directory)];

    /// <summary>Lists the renames that a stored address follows, also if it has a tag.</summary>
    public static Dependency[] OfReference(string address) =>
        AddressName.TryParse(address, out var name) && name.TryWithoutTag(out var untagged)
            ? [.. OfName(address), OfAddress(untagged.ToString())]
            : OfName(address);

    /// <summary>Lists what can end a user's login.</summary>
    public static Dependency[] OfLogin(AccountId account, TenantId tenant, string address) =>
        [Of(account), .. OfName(address), Of(tenant, Topics.Directory), Any(NoticeKind.Plan, Topics.Directory)];
}
