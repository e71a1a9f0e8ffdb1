using System.Globalization;
using MailCluster.Storage.Stores.Domains;

namespace MailCluster.Admin.Domains.DomainSetups;

/// <summary>A place in the list of stuck domains, which has the pending ones first. One of its values is set.</summary>
internal sealed record StuckPosition((long Tenant, string Name)? Claim, (long Tenant, long Id)? Domain)
{
    public static string After(DomainClaim claim) =>
        FormattableString.Invariant($"pending/{claim.Tenant.Value}/{claim.AsciiName}");

    public static string After(DomainSetup setup) =>
        FormattableString.Invariant($"active/{setup.Tenant.Value}/{setup.Domain.Value}");

    /// <summary>Returns null for any text that <c>After</c> cannot have written.</summary>
    public static StuckPosition? Parse(string text)
    {
        if (text.Split('/', 3) is not [var part, var first, var second] || !TryNumber(first, out var tenant))
        {
            return null;
        }

        return part switch
        {
            "pending" when !second.Contains('\0', StringComparison.Ordinal) => new((tenant, second), null),
            "active" when TryNumber(second, out var id) => new(null, (tenant, id)),
            _ => null,
        };
    }

    private static bool TryNumber(string text, out long number) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number);
}
