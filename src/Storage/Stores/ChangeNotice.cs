using System.Collections.Immutable;
using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Sieve;

namespace MailCluster.Storage.Stores;

/// <summary>Names the objects that a transaction has changed. The default value names none.</summary>
internal readonly struct ChangeNotice
{
    private readonly ImmutableArray<Notice> _notices;

    private ChangeNotice(ImmutableArray<Notice> notices) => _notices = notices;

    private ChangeNotice(NoticeKind kind, long id, string name, Topics topics) =>
        _notices = [new(kind, id, name, topics)];

    public ImmutableArray<Notice> Notices => _notices.IsDefault ? [] : _notices;

    /// <param name="user">Null for an administrator, who is never cached.</param>
    public static ChangeNotice Of(AccountRecord? user, Topics topics = Topics.Directory) =>
        user is null ? default : Of(user.Id, user.Address, topics);

    public static ChangeNotice Of(AccountId user, Topics topics) => Of(user, "", topics);

    public static ChangeNotice Of(AccountId user, string address, Topics topics) =>
        new(NoticeKind.Account, user.Value, address, topics);

    /// <summary>Names the user or alias that has this address, or had it.</summary>
    public static ChangeNotice OfAddress(string address, Topics topics = Topics.Directory) =>
        new(NoticeKind.Account, 0, address, topics);

    /// <summary>Names a user who has got or lost this address, which the user's groups list too.</summary>
    public static ChangeNotice OfMember(TenantId tenant, string localPart, string domain) =>
        OfAddress($"{localPart}@{domain}", Topics.Directory | Topics.Limits).And(OfGroups(tenant, domain));

    /// <param name="domain">Any domain of the tenant, by which the public events name it, or empty.</param>
    public static ChangeNotice OfGroups(TenantId tenant, string domain) =>
        new(NoticeKind.Tenant, tenant.Value, domain, Topics.Groups);

    public static ChangeNotice OfDomain(string name, Topics topics = Topics.Directory) =>
        new(NoticeKind.Domain, 0, name, topics);

    /// <summary>Names a domain for a setting that its accounts do not inherit.</summary>
    public static ChangeNotice Of(DomainId domain, Topics topics) => new(NoticeKind.Domain, domain.Value, "", topics);

    /// <param name="tenant">Null or 0 for the host.</param>
    public static ChangeNotice Of(TenantId? tenant, Topics topics = Topics.Directory) =>
        tenant is { Value: not 0 and var id } ? new(NoticeKind.Tenant, id, "", topics) : OfHost(topics);

    public static ChangeNotice OfPlan(string name, Topics topics) => new(NoticeKind.Plan, 0, name, topics);

    /// <summary>Names the host's own settings. No account inherits a stored one.</summary>
    public static ChangeNotice OfHost(Topics topics) => new(NoticeKind.Host, 0, "", topics);

    /// <summary>Empties the caches of all nodes.</summary>
    public static ChangeNotice OfAll(Topics topics) => new(NoticeKind.All, 0, "", topics);

    public static ChangeNotice OfScripts(SieveOwner owner) => owner.Level == SieveLevel.User
        ? Of(new AccountId(owner.Id), Topics.Scripts)
        : Of(new TenantId(owner.Id), Topics.Scripts);

    public static ChangeNotice OfEach<T>(IEnumerable<T> objects, Func<T, ChangeNotice> noticeOf) =>
        new([.. objects.SelectMany(one => noticeOf(one).Notices)]);

    public ChangeNotice And(ChangeNotice other) => new(Notices.AddRange(other.Notices));
}
