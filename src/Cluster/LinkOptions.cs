using MailCluster.Actors.Cluster;

namespace MailCluster.Cluster;

/// <summary>Limits and intervals of the links between nodes.</summary>
internal sealed record LinkOptions
{
    /// <summary>The files for mutual TLS, or null if links do not use TLS.</summary>
    public LinkTlsFiles? Tls { get; init; }

    /// <summary>How often this node introduces itself to a peer while the link is down.</summary>
    public TimeSpan HelloInterval { get; init; } = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// How long a new peer may leave introductions unanswered before the connections are closed. It is twice the time
    /// limit of Akka's handshake, so that a failed handshake is reported as such.
    /// </summary>
    public TimeSpan AnswerTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Each kind of failure is logged as a warning at most once in this interval, otherwise at Debug.
    /// </summary>
    public TimeSpan WarningInterval { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// How long failures that are normal while a node starts are logged at Debug instead of as warnings.
    /// </summary>
    public TimeSpan Settling { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long a graceful close may take to notify the peers.</summary>
    public TimeSpan GoodbyeTimeout { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>Returns options whose intervals and timeouts suit the given lease duration.</summary>
    public static LinkOptions For(TimeSpan lease) => new()
    {
        HelloInterval = new MembershipOptions { LeaseDuration = lease }.Pace / 10,
        AnswerTimeout = Min(lease, TimeSpan.FromSeconds(10)) * 2,
    };

    private static TimeSpan Min(TimeSpan one, TimeSpan other) => one < other ? one : other;
}

/// <param name="CertificateFile">
/// PEM file with the leaf certificate and then its chain; used as client and server.
/// </param>
/// <param name="KeyFile">PEM file with the unencrypted private key.</param>
/// <param name="CaFile">PEM file with the only CAs that are trusted for peers' certificates.</param>
internal sealed record LinkTlsFiles(string CertificateFile, string KeyFile, string CaFile);
