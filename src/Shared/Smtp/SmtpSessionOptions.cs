using System.Collections.Frozen;
using System.Collections.Immutable;
using MailCluster.Shared.Sasl;

namespace MailCluster.Shared.Smtp;

/// <summary>
/// The settings of one SMTP listener, shared by all its sessions. Sizes are in bytes, and the defaults are those of
/// Microsoft Exchange.
/// </summary>
public sealed record SmtpSessionOptions
{
    /// <summary>The node's name in the greeting and in EHLO (RFC 5321 §4.2.4).</summary>
    public required string HostName { get; init; }

    public SmtpRole Role { get; init; } = SmtpRole.Gateway;

    /// <summary>The text after the host name in the greeting; null means "ESMTP MailCluster".</summary>
    public string? Banner { get; init; }

    /// <summary>STARTTLS is offered while TLS is not active (RFC 3207).</summary>
    public bool OffersStartTls { get; init; }

    /// <summary>Whether EHLO advertises DSN, which lets senders request delivery notifications (RFC 3461).</summary>
    public bool OffersReports { get; init; }

    /// <summary>Whether EHLO advertises REQUIRETLS once TLS is active (RFC 8689).</summary>
    public bool OffersRequireTls { get; init; }

    /// <summary>
    /// The SASL mechanisms in order of preference. <see cref="CreateSaslExchange"/> must support each of them.
    /// </summary>
    public ImmutableArray<string> AuthMechanisms { get; init; } = [];

    /// <summary>
    /// Creates an exchange from an upper-case mechanism name and the connection's channel binding. If it returns null,
    /// the reply is 504 5.5.4. The delegate supplies the random nonce.
    /// </summary>
    public Func<string, ChannelBinding?, ISaslExchange?> CreateSaslExchange { get; init; } = static (_, _) => null;

    /// <summary>PLAIN and LOGIN are neither offered nor accepted without TLS: 538 5.7.11 (RFC 4954 §4, §6).</summary>
    public bool RequireTlsForPlaintextAuth { get; init; } = true;

    /// <summary>
    /// The mechanisms whose empty challenge is sent as text, like "334 NTLM supported" (OXSMTP-SASL-01..03, 07).
    /// </summary>
    public ImmutableArray<string> SaslSupportedText { get; init; } = ["NTLM"];

    /// <summary>
    /// Whether EHLO also lists the "AUTH=PLAIN" form, for clients that predate RFC 2554 (OXSMTP-GEN-02).
    /// </summary>
    public bool AnnouncesObsoleteAuth { get; init; }

    /// <summary>
    /// The users who may use this listener, as addresses normalized by <see cref="Text.DomainName.FoldAddress"/>; null
    /// allows everyone. Other users get 421 4.3.2 after AUTH (OXSMTP-EV-14).
    /// </summary>
    public FrozenSet<string>? AllowedUsers { get; init; }

    /// <summary>The recipient limit, from 1 to 512000. Further recipients get 452 4.5.3 (OXSMTP-EV-07).</summary>
    public int MaxRecipientsPerMessage { get; init; } = 200;

    /// <summary>
    /// The maximum header size, including the empty line. A larger header gets 552 5.3.4 (OXSMTP-EV-09).
    /// </summary>
    public long MaxHeaderSize { get; init; } = 262_144;

    /// <summary>The maximum message size, advertised as SIZE. A larger message gets 552 5.3.4 (OXSMTP-EV-10).</summary>
    public long MaxMessageSize { get; init; } = 37_748_736;

    /// <summary>The maximum number of Received fields. A message with more gets 554 5.4.6 (OXSMTP-EV-05).</summary>
    public int MaxHopCount { get; init; } = 30;

    /// <summary>
    /// The maximum number of Received fields written by this cluster; 0 disables the check. A message with more gets
    /// 554 5.4.6 (OXSMTP-EV-06).
    /// </summary>
    public int MaxLocalHopCount { get; init; } = 8;

    /// <summary>
    /// The number of protocol errors allowed. The next one ends the session with 421 4.7.0 (OXSMTP-EV-11).
    /// </summary>
    public int MaxProtocolErrors { get; init; } = 5;

    /// <summary>
    /// The number of failed logins allowed; 0 means no limit. The next one ends the session with 421 4.7.0
    /// (OXSMTP-EV-11).
    /// </summary>
    public int MaxLogonFailures { get; init; } = 3;

    /// <summary>Whether MAIL checks the sender's message rate limit (OXSMTP-EV-08).</summary>
    public bool CountsMessages { get; init; }

    /// <summary>
    /// The delay before an error reply to an unauthenticated client. The specification uses 5 seconds; zero disables
    /// the delay (OXSMTP-EV-19).
    /// </summary>
    public TimeSpan TarpitInterval { get; init; }

    /// <summary>The delay before the reply to a failed login.</summary>
    public TimeSpan AuthTarpitInterval { get; init; }

    /// <summary>
    /// The greeting and EHLO replies, built on first use and shared by the listener's sessions. A race is harmless,
    /// because both sessions build equal values.
    /// </summary>
    internal SmtpAnnouncements Announcements => field ??= new(this);
}

/// <summary>The details of the connection that a session needs.</summary>
/// <param name="RemoteAddress">
/// The client's IP address without brackets, such as "192.0.2.1" or "2001:db8::1". It comes from the PROXY header if
/// there was one.
/// </param>
/// <param name="Tls">The TLS parameters; null if the connection is unencrypted.</param>
public sealed record SmtpConnection(string RemoteAddress, SmtpTls? Tls)
{
    /// <summary>The client may name its user's address with XCLIENT.</summary>
    internal bool IsTrusted { get; init; }
}

/// <summary>The TLS parameters of a connection, used in the Received field and for AUTH.</summary>
/// <param name="Protocol">The TLS version, such as "TLSv1.3".</param>
/// <param name="CipherSuite">The cipher suite, such as "TLS_AES_256_GCM_SHA384".</param>
/// <param name="Binding">The TLS channel binding. If it is null, the -PLUS mechanisms are not offered.</param>
public sealed record SmtpTls(string Protocol, string CipherSuite, ChannelBinding? Binding = null);

/// <summary>The kind of input that the session accepts next.</summary>
public enum SmtpExpects
{
    /// <summary>The caller may call Line, LineFault, TimedOut or Drain.</summary>
    Line,

    /// <summary>The session waits for the answer to its last effect. TimedOut and Drain are also allowed.</summary>
    Answer,

    /// <summary>The session has ended.</summary>
    Nothing,
}

/// <summary>The reason why a client is rejected in the greeting (RFC 5321 §3.1).</summary>
public enum SmtpGreetingRefusal
{
    /// <summary>The total connection limit is reached (421 4.3.2, OXSMTP-EV-15).</summary>
    TooManyConnections,

    /// <summary>The connection limit for the client's IP address is reached (421 4.3.2, OXSMTP-EV-16).</summary>
    TooManyConnectionsFromSource,

    /// <summary>The client is outside the listener's RemoteIPRanges (421 4.3.2, OXSMTP-EV-14).</summary>
    BindingNotConfigured,

    /// <summary>The store or a required actor is unreachable (421 4.4.2, OXSMTP-EV-13).</summary>
    NotAvailable,

    /// <summary>The node is draining (421 4.3.2).</summary>
    Draining,

    /// <summary>
    /// The node is low on resources (452 4.3.1). The session stays open, but MAIL gets the same reply (OXSMTP-EV-12).
    /// </summary>
    OutOfResources,

    /// <summary>
    /// The client's IP address is not allowed (550 5.7.1). Every command except QUIT then gets 503 (OXSMTP-EV-17,
    /// RFC 5321 §3.1).
    /// </summary>
    AddressNotAllowed,
}
