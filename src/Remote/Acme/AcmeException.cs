namespace MailCluster.Remote.Acme;

internal enum AcmeFailure
{
    /// <summary>No order can succeed: the CA is unreachable or down, or it refuses the account.</summary>
    Unavailable,

    /// <summary>The CA applied a rate limit (RFC 8555 §6.6).</summary>
    RateLimited,

    /// <summary>The CA does not know the account (any more).</summary>
    UnknownAccount,

    /// <summary>The account is deactivated or revoked, so its key cannot be used again (RFC 8555 §7.3.6).</summary>
    ClosedAccount,

    /// <summary>This request failed, but the same request may succeed later.</summary>
    Temporary,

    /// <summary>The CA refused this request.</summary>
    Refused,
}

/// <summary>A request to the CA failed. The message is a sentence for the administrator.</summary>
internal sealed class AcmeException(AcmeFailure failure, string message) : Exception(message)
{
    public AcmeFailure Failure => failure;

    public AcmeProblem? Problem { get; init; }

    public TimeSpan? RetryAfter { get; init; }
}
