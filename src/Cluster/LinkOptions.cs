using MailCluster.Actors.Cluster;

namespace MailCluster.Frontend.Cluster;

/// <summary>Bounds and intervals of the links between nodes.</summary>
internal sealed record LinkOptions
{
    /// <summary>Null: links are not under TLS.</summary>
    public LinkTlsFiles? Tls { get; init; }

    /// <summary>Interval of Hello while there is no link.</summary>
    public TimeSpan HelloInterval { get; init; } = TimeSpan.FromMilliseconds(250);

    /// <summary>Time limit for dialling a connection, and for a handshake of TLS on either side.</summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(2.5);

    /// <summary>Inbound connections at once, far more than a cluster has nodes; one more is closed at once.</summary>
    public int InboundMax { get; init; } = 1024;

    /// <summary>
    /// Octets that wait per peer and lane; at the bound <see cref="INodeLinks.TrySend"/> is false. 4 MiB: a second's
    /// worth of asks at 50,000 a second.
    /// </summary>
    public int WaitingOctetsMax { get; init; } = 4 * 1024 * 1024;

    /// <summary>Frames that wait per peer and lane.</summary>
    public int WaitingFramesMax { get; init; } = 65_536;

    /// <summary>Octets that Akka and the network have and the peer has not said that it took.</summary>
    public int SentOctetsMax { get; init; } = 1024 * 1024;

    /// <summary>The same, beyond which no bulk is sent: asks stand behind so much at most.</summary>
    public int SentBulkMax { get; init; } = 256 * 1024;

    /// <summary>A refusal or failure of one kind is a warning at most so often; in between it is at Debug.</summary>
    public TimeSpan WarningInterval { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>What mends itself while a node starts is no warning for so long.</summary>
    public TimeSpan Settling { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long links that are closed on purpose may take to say so.</summary>
    public TimeSpan GoodbyeTimeout { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>Options whose intervals and time limits fit the lease of nodes.</summary>
    public static LinkOptions For(TimeSpan lease) => new()
    {
        HelloInterval = Least(lease / 10, TimeSpan.FromSeconds(1)),
        ConnectTimeout = Least(lease, TimeSpan.FromSeconds(10)),
    };

    private static TimeSpan Least(TimeSpan one, TimeSpan other) => one < other ? one : other;
}

/// <param name="CertificateFile">PEM, leaf first, then its chain; shown to peers on both sides.</param>
/// <param name="KeyFile">PEM, not encrypted.</param>
/// <param name="CaFile">PEM; what peers' certificates have to lead to, and nothing else does.</param>
internal sealed record LinkTlsFiles(string CertificateFile, string KeyFile, string CaFile);
