using System.Collections.Immutable;
using System.Net;
using MailCluster.Remote.Dns;

namespace MailCluster.Remote.Milter;

/// <summary>A message and the session details that a milter receives with it.</summary>
/// <param name="Sender">The sender as sent in MAIL, without angle brackets. Empty for the null sender.</param>
/// <param name="Recipients">The recipients as sent in RCPT, without angle brackets.</param>
/// <param name="Octets">The message, starting at the client's first header field.</param>
public sealed record MilterMessage(
    IPEndPoint Client, string Helo, string Sender, ImmutableArray<string> Recipients, IOctets Octets)
{
    /// <summary>Receives the body if the milter replaces it.</summary>
    public required INewBody NewBody { get; init; }

    /// <summary>The queue id, sent as macro i.</summary>
    public required string QueueId { get; init; }

    /// <summary>This server's host name, sent as macro j.</summary>
    public required string HostName { get; init; }

    /// <summary>Macro {daemon_name}, which lets a milter distinguish submission from inbound mail.</summary>
    public required string DaemonName { get; init; }

    /// <summary>Macro {auth_authen}. Null if the client is not authenticated.</summary>
    public string? User { get; init; }

    /// <summary>Macro {auth_type}, such as PLAIN.</summary>
    public string? Mechanism { get; init; }

    /// <summary>Macro {tls_version}, such as TLSv1.3. Null for a plaintext connection.</summary>
    public string? TlsVersion { get; init; }

    /// <summary>The TLS cipher suite, sent as macro {cipher}.</summary>
    public string? Cipher { get; init; }

    /// <summary>The host name at connect, and the macros _, {client_name}, {client_ptr} and {client_resolve}.</summary>
    internal ClientName ClientName { get; init; }
}
