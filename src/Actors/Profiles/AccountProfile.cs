using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Actors.Profiles;

/// <summary>The settings that mail to or from an account needs. Its login is in <see cref="AccountRecord"/>.</summary>
internal sealed record AccountProfile
{
    // The users of a domain share the second part in memory.
    private readonly string _localPart;
    private readonly string _atDomain;

    public AccountProfile(string address, AccountTerms terms)
    {
        var at = Math.Max(address.LastIndexOf('@'), 0);
        _localPart = address[..at];
        _atDomain = SharedValues.Of(address[at..]);
        Terms = terms;
    }

    public string Address => _localPart + _atDomain;

    public AccountTerms Terms { get; }

    public EntrySize Size => new(56 + EntrySize.Of(_localPart));

    /// <summary>The Unix time in milliseconds at which the automatic reply ends, or 0 without one.</summary>
    public long ReplyEnds { get; init; }

    public bool HasScript { get; init; }

    public bool HasSenderList { get; init; }

    public bool HasSendAsGrants { get; init; }

    public bool IsHeldForComplaints { get; init; }

    public TenantId Tenant => Terms.Tenant;

    /// <summary>Lists the objects that a profile is read from.</summary>
    /// <param name="profile">Null for a removed account, which may return alone or with its domain.</param>
    public static Dependency[] DependenciesOf(MailboxId mailbox, AccountProfile? profile)
    {
        if (profile is null)
        {
            return [Dependency.Any(NoticeKind.Account), Dependency.Any(NoticeKind.Domain)];
        }

        return
        [
            Dependency.Of(new AccountId(mailbox.Value)),
            .. Dependency.OfName(profile.Address),
            Dependency.OfDomain(profile.Address, Topics.Limits),
            Dependency.Of(profile.Tenant, Topics.Directory),
            Dependency.Of(profile.Tenant, Topics.Limits),
            Dependency.OfPlan(profile.Terms.Plan),
            Dependency.OfPlan(profile.Terms.TenantPlan, Topics.Limits),
        ];
    }
}

/// <summary>The part of a profile that most users of a domain have in common, and therefore share in memory.</summary>
/// <param name="Levels">The limits of each level, without the account's name and id.</param>
internal sealed record AccountTerms(TenantId Tenant, LimitLevels Levels)
{
    public string? Plan { get; init; }

    public string? TenantPlan { get; init; }

    /// <summary>The sending limits of the user and of the user's plan, as <see cref="SettingLines"/>.</summary>
    public string? Sending { get; init; }
}
