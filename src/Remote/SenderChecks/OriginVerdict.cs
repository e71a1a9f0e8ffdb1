using System.Collections.Immutable;

namespace MailCluster.Remote.Origin;

/// <summary>Methods of the IANA registry "Email Authentication Methods" (RFC 8601 §6.2).</summary>
public enum OriginMethod
{
    Spf,
    Dkim,
    Arc,
    Dmarc,
    SenderId,
}

/// <summary>The results of RFC 8601 §2.7. Each method uses a subset.</summary>
public enum OriginResult
{
    /// <summary>There is no record or signature to check.</summary>
    None,
    Pass,
    Fail,
    SoftFail,
    Neutral,

    /// <summary>
    /// Local policy does not accept the signature, for example for a weak key or a partly unsigned body.
    /// </summary>
    Policy,

    /// <summary>A temporary error. A retry may give a definite result.</summary>
    TempError,

    /// <summary>A permanent error. A retry would give the same result.</summary>
    PermError,
}

/// <param name="Name">The type and property, such as "smtp.mailfrom" (RFC 8601 §2.3).</param>
/// <param name="Value">Untrusted text from the message or from DNS.</param>
public readonly record struct OriginProperty(string Name, string Value);

/// <param name="Code">The name of the result in RFC 8601.</param>
/// <param name="Reason">A human-readable reason. It may quote a DNS record of the sender's domain.</param>
public sealed record OriginVerdict(
    OriginMethod Method, OriginResult Code, string Reason, ImmutableArray<OriginProperty> Properties);
