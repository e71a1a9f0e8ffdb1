using System.Globalization;
using MailCluster.Shared.Sieve;

namespace MailCluster.Actors.Storage;

/// <summary>
/// Converts notices to and from the form that the released public events of the stores have. That form is a flag for
/// limits, and names: a domain, a topic that begins with "#", or an empty name for everything.
/// </summary>
internal static class OldNotices
{
    private const string Settings = "#settings";
    private const string TenantPrefix = "#tenant:";

    public static bool IsTopic(string name) => name is [] or ['#', ..];

    public static bool HasLimits(IEnumerable<Notice> notices) =>
        notices.Any(static notice => notice.Has(Topics.Limits | Topics.Mail));

    public static string[] NamesOf(IEnumerable<Notice> notices) => [.. notices.SelectMany(NamesOf).Distinct()];

    public static Notice Parse(string name)
    {
        if (name == Settings)
        {
            return new(NoticeKind.All, 0, "", Topics.Jobs);
        }

        if (name.StartsWith(TenantPrefix, StringComparison.Ordinal)
            && IsId(name[TenantPrefix.Length..], out var tenant))
        {
            return new(NoticeKind.Tenant, tenant, "", Topics.Directory);
        }

        return name.Split('.') switch
        {
            _ when IsTopic(name) => new(NoticeKind.All, 0, "", Topics.Directory),
            [var text, "push", "invalid"] when IsId(text, out var id) => new(NoticeKind.Account, id, "", Topics.Push),
            [var text, [var level], "sieve", "invalid"] when IsId(text, out var id) =>
                new(KindOf((SieveLevel)(level - '0')), id, "", Topics.Scripts),
            _ => new(NoticeKind.Domain, 0, name, Topics.Directory),
        };
    }

    private static IEnumerable<string> NamesOf(Notice notice)
    {
        if (notice.Has(Topics.Directory | Topics.Private | Topics.Groups))
        {
            yield return notice is { Kind: NoticeKind.Tenant, Domain: "" }
                ? FormattableString.Invariant($"{TenantPrefix}{notice.Id}") : notice.Domain;
        }

        if (notice.Has(Topics.Scripts))
        {
            yield return FormattableString.Invariant($"{notice.Id}.{(int)LevelOf(notice.Kind)}.sieve.invalid");
        }

        if (notice.Has(Topics.Push))
        {
            yield return FormattableString.Invariant($"{notice.Id}.push.invalid");
        }

        if (notice.Has(Topics.Jobs))
        {
            yield return Settings;
        }
    }

    private static bool IsId(string text, out long id) => long.TryParse(text, CultureInfo.InvariantCulture, out id);

    private static NoticeKind KindOf(SieveLevel level) => level switch
    {
        SieveLevel.User => NoticeKind.Account,
        SieveLevel.Tenant => NoticeKind.Tenant,
        _ => NoticeKind.Host,
    };

    private static SieveLevel LevelOf(NoticeKind kind) => kind switch
    {
        NoticeKind.Account => SieveLevel.User,
        NoticeKind.Tenant => SieveLevel.Tenant,
        _ => SieveLevel.Host,
    };
}
