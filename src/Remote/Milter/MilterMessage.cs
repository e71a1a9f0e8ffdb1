using System.Collections.Immutable;
using System.Net;
using MailCluster.Remote.Dns;

namespace MailCluster.Remote.Milter;

/// <summary>A message with what a filter is told of where it comes from.</summary>
/// <param name="Sender">As the wire has it, without the angle brackets; empty: the null path.</param>
/// <param name="Recipients">As the wire has them, without the angle brackets.</param>
/// <param name="Octets">From the client's first header field on.</param>
public sealed record MilterMessage(
    IPEndPoint Client, string Helo, string Sender, ImmutableArray<string> Recipients, IOctets Octets)
{
    /// <summary>Where the filter writes another body.</summary>
    public required INewBody NewBody { get; init; }

    /// <summary>Macro i.</summary>
    public required string QueueId { get; init; }

    /// <summary>Macro j: what this server calls itself.</summary>
    public required string HostName { get; init; }

    /// <summary>Macro {daemon_name}: by it a filter tells submitted from incoming mail.</summary>
    public required string DaemonName { get; init; }

    /// <summary>Macro {auth_authen}; null: nobody logged in.</summary>
    public string? User { get; init; }

    /// <summary>Macro {auth_type}, such as PLAIN.</summary>
    public string? Mechanism { get; init; }

    /// <summary>Macro {tls_version}, such as TLSv1.3; null: it came in the clear.</summary>
    public string? TlsVersion { get; init; }

    /// <summary>Macro {cipher}.</summary>
    public string? Cipher { get; init; }

    /// <summary>The host name at connect, and the macros _, {client_name}, {client_ptr} and {client_resolve}.</summary>
    internal ClientName ClientName { get; init; }
}
