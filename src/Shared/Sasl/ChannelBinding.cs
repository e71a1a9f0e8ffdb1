using System.Collections.Immutable;

namespace MailCluster.Shared.Sasl;

/// <summary>The data that ties a SASL exchange to its TLS connection (RFC 5056 §2.1).</summary>
/// <param name="Type">A registered binding type (RFC 5056 §7), such as "tls-server-end-point" (RFC 5929 §4).</param>
public sealed record ChannelBinding(string Type, ImmutableArray<byte> Octets)
{
    /// <summary>The hash of the server's certificate (RFC 5929 §4.1).</summary>
    public const string ServerEndPoint = "tls-server-end-point";
}

/// <summary>The TLS state of a connection, which determines the SASL mechanisms that can be offered.</summary>
public enum SaslChannel
{
    Clear,

    /// <summary>TLS without channel binding, because no hash is defined for the certificate (RFC 5929 §4.1).</summary>
    Tls,

    /// <summary>TLS with a <see cref="ChannelBinding"/>.</summary>
    BoundTls,
}
