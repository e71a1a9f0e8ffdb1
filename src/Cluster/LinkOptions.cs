using MailCluster.Actors.Cluster;

namespace MailCluster.Frontend.Cluster;

/// <summary>Limits and intervals of the links between nodes.</summary>
internal sealed record LinkOptions
{
    /// <summary>The files for mutual TLS, or null if links do not use TLS.</summary>
    public LinkTlsFiles? Tls { get; init; }

    /// <summary>How often a Hello is sent while the link is down.</summary>
    public TimeSpan HelloInterval { get; init; } = TimeSpan.FromMilliseconds(250);

    /// <summary>Timeout for connecting, and for the TLS handshake on either side.</summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(2.5);

    /// <summary>
    /// Maximum inbound connections, far more than a cluster has nodes. Further ones are closed at once.
    /// </summary>
    public int InboundMax { get; init; } = 1024;

    /// <summary>
    /// Maximum bytes queued per peer in each of its two send queues; beyond it <see cref="INodeLinks.TrySend"/> returns
    /// false. 4 MiB holds one second of requests at 50,000 a second.
    /// </summary>
    public int WaitingOctetsMax { get; init; } = 4 * 1024 * 1024;

    /// <summary>Maximum frames queued per peer in each of its two send queues.</summary>
    public int WaitingFramesMax { get; init; } = 65_536;

    /// <summary>Maximum bytes sent to a peer and not yet acknowledged.</summary>
    public int SentOctetsMax { get; init; } = 1024 * 1024;

    /// <summary>Unacknowledged bytes above which no bulk frames are sent. This bounds the delay for requests.</summary>
    public int SentBulkMax { get; init; } = 256 * 1024;

    /// <summary>
    /// Each kind of failure is logged as a warning at most once in this interval, otherwise at Debug.
    /// </summary>
    public TimeSpan WarningInterval { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// How long failures that are normal while a node starts are logged at Debug instead of as warnings.
    /// </summary>
    public TimeSpan Settling { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long a graceful close may take to send its Goodbye.</summary>
    public TimeSpan GoodbyeTimeout { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>Returns options whose intervals and timeouts suit the given lease duration.</summary>
    public static LinkOptions For(TimeSpan lease) => new()
    {
        HelloInterval = Least(lease / 10, TimeSpan.FromSeconds(1)),
        ConnectTimeout = Least(lease, TimeSpan.FromSeconds(10)),
    };

    private static TimeSpan Least(TimeSpan one, TimeSpan other) => one < other ? one : other;
}

/// <param name="CertificateFile">
/// PEM file with the leaf certificate and then its chain; used as client and server.
/// </param>
/// <param name="KeyFile">PEM file with the unencrypted private key.</param>
/// <param name="CaFile">PEM file with the only CAs that are trusted for peers' certificates.</param>
internal sealed record LinkTlsFiles(string CertificateFile, string KeyFile, string CaFile);
