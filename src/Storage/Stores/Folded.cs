using MailCluster.Shared.Text;

namespace MailCluster.Storage.Stores;

/// <summary>
/// How names compare: domains by <see cref="DomainName.Fold"/>, local parts and tenants by invariant lower case.
/// </summary>
internal static class Folded
{
    public static string Domain(string domain) => DomainName.Fold(domain);

    // Invariant lower case is the contract of the directory; upper case would fold more together.
#pragma warning disable CA1308 // the rule asks for upper case
    public static string LocalPart(string localPart) => localPart.ToLowerInvariant();

    public static string Tenant(string tenant) => tenant.ToLowerInvariant();
#pragma warning restore CA1308
}
