namespace MailCluster.Conformance;

/// <summary>
/// The server under test and its configured limits. Each limit defaults to the reference value of its requirement; a
/// server with other limits is tested against those.
/// </summary>
internal sealed record Target
{
    public required TargetEndpoint Smtp { get; init; }

    public TargetEndpoint? Submission { get; init; }

    public TargetEndpoint? Pop3 { get; init; }

    public TargetEndpoint? Imap { get; init; }

    public TlsUse Tls { get; init; }

    public TlsUse Pop3Tls { get; init; }

    public TlsUse ImapTls { get; init; }

    /// <summary>
    /// An address that the server accepts mail for. POP3 and IMAP probes need the user's own address.
    /// </summary>
    public string? Recipient { get; init; }

    /// <summary>
    /// The sender. Empty means the null reverse-path, which every server must accept (RFC 5321 §4.5.5).
    /// </summary>
    public string Sender { get; init; } = "";

    public string? User { get; init; }

    public string? Password { get; init; }

    public int MaxRecipients { get; init; } = 200;

    public int MaxHops { get; init; } = 30;

    public int MaxLocalHops { get; init; } = 8;

    /// <summary>The header size limit, in bytes.</summary>
    public int MaxHeaderSize { get; init; } = 262_144;

    /// <summary>The message size limit in bytes, or null to use the value that SIZE announces.</summary>
    public long? MaxMessageSize { get; init; }

    /// <summary>Messages per minute.</summary>
    public int RateLimit { get; init; } = 600;

    public int Connections { get; init; } = 5000;

    public int ConnectionsPerSource { get; init; } = 20;

    public int ProtocolErrors { get; init; } = 5;

    public int LogonFailures { get; init; } = 3;

    public TimeSpan ConnectionTime { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>The idle timeout. If it is null, any timeout up to <see cref="ConnectionTime"/> passes.</summary>
    public TimeSpan? Idle { get; init; }

    public TimeSpan Tarpit { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The maximum length of a POP3 command in bytes, including CRLF.</summary>
    public int Pop3CommandSize { get; init; } = 512;

    /// <summary>The POP3 idle timeout before login.</summary>
    public TimeSpan Pop3Idle { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>The POP3 idle timeout after login.</summary>
    public TimeSpan Pop3IdleLoggedOn { get; init; } = TimeSpan.FromSeconds(1800);

    /// <summary>True to include probes that take minutes.</summary>
    public bool Slow { get; init; }

    /// <summary>True to include probes that need hundreds of connections or messages.</summary>
    public bool Flood { get; init; }

    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(20);
}
