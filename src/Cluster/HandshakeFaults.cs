using System.Collections.Concurrent;
using System.Globalization;
using Akka.Actor;
using Akka.Event;

namespace MailCluster.Cluster;

/// <summary>
/// Finds out why a connection was refused. Akka.Remote reports that only to the certificate callback and to its log.
/// </summary>
internal sealed class HandshakeFaults(Action<LinkFault, string, string> refused)
{
    private const string Unknown = "an unknown address";

    /// <summary>The faults of peers that this node has dialled, by "host:port". The table of nodes bounds it.</summary>
    private readonly ConcurrentDictionary<string, LinkFault> _dialled = new();

    /// <summary>Inbound handshakes that were counted already, and whose error Akka has yet to log.</summary>
    private int _counted;

    /// <param name="peer">An Akka address for an outbound connection, and an IP endpoint for an inbound one.</param>
    public void CertificateRefused(LinkFault fault, string peer)
    {
        if (peer.IndexOf('@', StringComparison.Ordinal) is >= 0 and var at)
        {
            _dialled[peer[(at + 1)..]] = fault;
        }
        else
        {
            Interlocked.Increment(ref _counted);
            refused(fault, peer, "its certificate was checked against Cluster.CaFile");
        }
    }

    /// <summary>Returns why the last attempt to connect failed, if that was the peer's certificate.</summary>
    public LinkFault? TakeFault(Address peer) =>
        _dialled.TryRemove(string.Create(CultureInfo.InvariantCulture, $"{peer.Host}:{peer.Port}"), out var fault)
            ? fault
            : null;

    /// <summary>Counts an error of Akka's transport if it means that an inbound connection was refused.</summary>
    public void Logged(Error error)
    {
        if (error.LogClass?.Name != "TcpServerHandler" || error.Cause?.GetBaseException() is not { } cause)
        {
            return;
        }

        var format = (error.Message as LogMessage)?.Format ?? "";
        if (format.StartsWith("TLS handshake failed", StringComparison.Ordinal))
        {
            if (Interlocked.Decrement(ref _counted) < 0)
            {
                Interlocked.Increment(ref _counted);
                refused(LinkFault.TlsFailed, Unknown, cause.Message);
            }
        }
        else if (cause.GetType().Name is "TooLongFrameException" or "CorruptedFrameException")
        {
            refused(LinkFault.NotANode, Unknown, cause.Message);
        }
    }
}
