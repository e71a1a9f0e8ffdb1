using MailCluster.Shared.Accounts;

namespace MailCluster.Shared.Sending;

/// <summary>The routings that have been chosen for a domain. The host's choice comes before the tenant's.</summary>
/// <param name="Stored">The column that all versions read. The host's choice of Local is stored only there.</param>
/// <param name="Initial">The host's default at the time when the domain was added.</param>
internal readonly record struct RoutingChoices(
    DomainRouting Stored, DomainRouting? OfHost, DomainRouting? OfTenant, DomainRouting? Initial)
{
    public DomainRouting InForce => Stored == DomainRouting.Local ? Stored : OfHost ?? OfTenant ?? Initial ?? Stored;

    public Party ChosenBy
    {
        get
        {
            if (Stored == DomainRouting.Local || OfHost is not null)
            {
                return Party.Host;
            }

            return OfTenant is null ? Party.None : Party.Tenant;
        }
    }

    /// <summary>Reads the name that the API and the store use. Returns null for any other text.</summary>
    public static DomainRouting? Parse(string? name) => name switch
    {
        "auto" => DomainRouting.Auto,
        "local" => DomainRouting.Local,
        "gateway" => DomainRouting.Gateway,
        "remote" => DomainRouting.Remote,
        _ => null,
    };

    public static string NameOf(DomainRouting routing) => routing switch
    {
        DomainRouting.Auto => "auto",
        DomainRouting.Gateway => "gateway",
        DomainRouting.Remote => "remote",
        _ => "local",
    };
}
