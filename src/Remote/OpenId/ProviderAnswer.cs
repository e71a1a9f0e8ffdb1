using MailCluster.Remote.Routing;

namespace MailCluster.Remote.OpenId;

/// <summary>The settings of the connections to login providers.</summary>
internal sealed record ProviderOptions : GuardOptions;

/// <summary>The person whom a token names.</summary>
/// <param name="Subject">The stored form, which includes the issuer.</param>
/// <param name="Address">Null unless the provider vouches for one.</param>
internal sealed record TokenHolder(string Subject, string? Address, DateTimeOffset? Expires);

/// <summary>The result of a check. It has a holder or a refusal.</summary>
/// <param name="Refusal">A clause that explains the refusal. It never quotes a token.</param>
internal sealed record ProviderAnswer(TokenHolder? Holder, string? Refusal = null, bool IsExpired = false)
{
    public static ProviderAnswer Refuse(string why) => new(null, why);
}

/// <summary>The provider is down or wrongly set up. The message says how, and never quotes a token.</summary>
internal sealed class ProviderException(string message) : Exception(message);
