using MailCluster.Shared.Text;

namespace MailCluster.Storage.Stores;

/// <summary>
/// Case-folds names for comparison: domains with <see cref="DomainName.Fold"/>, local parts and tenants with invariant
/// lower case.
/// </summary>
internal static class Folded
{
    public static string Domain(string domain) => DomainName.Fold(domain);

    // The directory is defined to use invariant lower case. Upper case would make more names compare equal.
#pragma warning disable CA1308 // the rule asks for upper case
    public static string LocalPart(string localPart) => localPart.ToLowerInvariant();

    public static string Tenant(string tenant) => tenant.ToLowerInvariant();

    public static string? Person(string? name) => name?.ToLowerInvariant();
#pragma warning restore CA1308
}
