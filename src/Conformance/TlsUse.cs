namespace MailCluster.Conformance;

/// <summary>How the probes use TLS.</summary>
internal enum TlsUse
{
    /// <summary>Uses STARTTLS or STLS before logging in; other traffic is not encrypted.</summary>
    StartTls,

    /// <summary>Uses TLS from the start of every connection (RFC 8314).</summary>
    Implicit,

    /// <summary>Uses no TLS, even for passwords.</summary>
    None,
}
