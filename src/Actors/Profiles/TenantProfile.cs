using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Actors.Profiles;

/// <summary>The settings that a tenant's mail needs. Those of tenant 0 are the host's.</summary>
internal sealed record TenantProfile
{
    public string? Plan { get; init; }

    public bool HasScript { get; init; }

    /// <summary>True if the tenant has a sender list or a quarantine.</summary>
    public bool HasSenderList { get; init; }

    public bool RecordsSubjects { get; init; }

    public bool IsLearningOff { get; init; }

    public ArchiveTarget? Archive { get; init; }

    /// <summary>The sending settings of the tenant and of its plan, as <see cref="SettingLines"/>.</summary>
    public string? Sending { get; init; }

    public static Dependency[] DependenciesOf(TenantId tenant, TenantProfile profile)
    {
        Dependency[] own = [Dependency.Of(tenant), Dependency.OfPlan(profile.Plan)];
        if (profile.Archive is not { } archive)
        {
            return own;
        }

        // The archive follows a rename of its address, and names the tenant's first domain.
        var domain = archive.Domain.Length == 0
            ? Dependency.Any(NoticeKind.Domain, Topics.Directory)
            : Dependency.OfDomain(archive.Domain, Topics.Directory);
        return [.. own, domain, .. Dependency.OfReference(archive.Address)];
    }
}
