using System.Globalization;

namespace MailCluster.Shared.Accounts;

/// <summary>The rules for permanent ids, external ids and void tokens (decision 84).</summary>
internal static class IdentityRules
{
    /// <summary>The random ids of users and tenants start here. Lower ones were row numbers in 0.7.0.</summary>
    public const long RandomIdMin = 1L << 62;

    /// <summary>
    /// The tokens of a leaver are void up to this long before the departure. Entra dates its tokens five minutes back,
    /// and a user who was turned off by mistake must be able to return at once.
    /// </summary>
    public static readonly TimeSpan Backdating = TimeSpan.FromMinutes(5);

    /// <summary>Another external id this soon after a reactivation shows that the provider meant a namesake.</summary>
    public static readonly TimeSpan Probation = TimeSpan.FromHours(1);

    /// <summary>The lifetime that is assumed for a token without the claim "iat".</summary>
    private static readonly TimeSpan s_assumedLifetime = TimeSpan.FromDays(1);

    /// <summary>Ids are text in JSON, because JavaScript rounds such large numbers.</summary>
    public static string Text(long id) => id.ToString(CultureInfo.InvariantCulture);

    /// <summary>Tokens are dated in whole seconds, so one from the second of the limit is accepted.</summary>
    public static bool IsVoid(DateTimeOffset? voidBefore, DateTimeOffset? issued, DateTimeOffset? expires) =>
        voidBefore is { } limit
        && !((issued ?? expires - s_assumedLifetime)?.ToUnixTimeSeconds() >= limit.ToUnixTimeSeconds());

    /// <summary>
    /// Returns whether an external id tells a person from a namesake. By default, Entra sends the local part.
    /// </summary>
    public static bool Identifies(string? externalId, string address) => externalId is not null
        && !externalId.Split('@')[0].Equals(address.Split('@')[0], StringComparison.OrdinalIgnoreCase);
}
