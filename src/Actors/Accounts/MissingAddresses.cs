using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Smtp;

namespace MailCluster.Actors.Accounts;

/// <summary>Warns of references to local addresses that do not exist. They are allowed, as they may be added.</summary>
internal static class MissingAddresses
{
    /// <summary>Bounds the lookups that one request can cause.</summary>
    private const int CheckedMax = 1000;

    private const int NamedMax = 10;

    /// <summary>True if the domain is hosted here, and mail for the address would be refused as unknown.</summary>
    public static async ValueTask<bool> IsMissingAsync(
        this AccountDirectory accounts, string localPart, string domain, CancellationToken cancellationToken) =>
        localPart != AliasRecord.CatchAll
        && await accounts.ResolveAsync(localPart, domain, cancellationToken) is RecipientVerdict.Unknown
        && await accounts.FindHostedAsync(domain, cancellationToken) is { Relay: null };

    /// <summary>Returns one sentence that names the missing addresses, or null if there are none.</summary>
    /// <param name="tenant">Only its domains are checked (invariant I9). Null checks all, for the host.</param>
    public static async Task<string?> WarnOfMissingAsync(
        this AccountDirectory accounts, TenantId? tenant, IEnumerable<string> addresses,
        CancellationToken cancellationToken)
    {
        List<string> missing = [];
        try
        {
            string[] some = [.. addresses.Distinct(StringComparer.OrdinalIgnoreCase).Take(CheckedMax)];
            await accounts.PrefetchAsync(some, cancellationToken);
            foreach (var address in some)
            {
                if (address.LastIndexOf('@') is > 0 and var at
                    && await accounts.FindTenantAsync(address[(at + 1)..], cancellationToken) is { } owner
                    && owner == (tenant ?? owner)
                    && await accounts.IsMissingAsync(address[..at], address[(at + 1)..], cancellationToken))
                {
                    missing.Add(address);
                }
            }
        }
        catch (StoreUnavailableException)
        {
            // The change has been committed, so it must not be reported as failed.
        }

        return missing.Count == 0 ? null : string.Join(", ", missing.Take(NamedMax))
            + (missing.Count > NamedMax ? " and more" : "") + (missing.Count == 1 ? " has" : " have") + " no mailbox.";
    }
}
