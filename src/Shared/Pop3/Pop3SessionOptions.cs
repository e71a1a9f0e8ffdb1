using System.Collections.Immutable;
using MailCluster.Shared.Sasl;

namespace MailCluster.Shared.Pop3;

/// <summary>
/// How a message with a UTF-8 header is sent to a client that has not sent the UTF8 command (RFC 6856 §2.1).
/// </summary>
public enum Pop3Utf8Messages
{
    /// <summary>The header is downgraded to ASCII (RFC 6858).</summary>
    Surrogate,

    /// <summary>RETR and TOP fail with -ERR [UTF8].</summary>
    Refused,

    /// <summary>The message is sent unchanged, although the standard forbids this.</summary>
    AsTheyAre,
}

/// <summary>The settings of one POP3 listener, shared by all its sessions. Sizes are in bytes.</summary>
public sealed class Pop3SessionOptions
{
    public const int MaxCommandSizeLeast = 40;
    public const int MaxCommandSizeMost = 1024;

    /// <summary>A server that supports CAPA must accept commands of 255 bytes (RFC 2449 §4).</summary>
    public const int MaxCommandSizeForCapa = 255;

    public LoginType LoginType { get; init; } = LoginType.SecureLogin;

    /// <summary>Whether STLS is offered on unencrypted connections (RFC 2595 §4).</summary>
    public bool OffersStls { get; init; }

    /// <summary>
    /// The SASL mechanisms, in the order in which CAPA lists them. <see cref="CreateSaslExchange"/> must support each
    /// of them.
    /// </summary>
    public ImmutableArray<string> Mechanisms { get; init; } = SaslMechanisms.OfOurOwn;

    /// <summary>
    /// Creates an exchange from an upper-case mechanism name and the connection's channel binding, or returns null if
    /// the mechanism is not supported. The delegate supplies the random nonce.
    /// </summary>
    public Func<string, ChannelBinding?, ISaslExchange?> CreateSaslExchange { get; init; } = static (_, _) => null;

    /// <summary>
    /// The maximum length of a command line including CRLF, from 40 to 1024 (STANXPOP3-NV-2.1.2, E0006). A value below
    /// 255 disables CAPA (E0007).
    /// </summary>
    public int MaxCommandSize { get; init; } = 512;

    /// <summary>
    /// The number of failed logins allowed before the session is closed; 0 means no limit (STANXPOP3-C0005).
    /// </summary>
    public int MaxLogonFailures { get; init; } = 3;

    /// <summary>
    /// The number of consecutive protocol errors allowed before the session is closed. Neither Exchange nor any RFC has
    /// this limit for POP3, so it is high enough to affect only peers that are not POP3 clients. A valid command resets
    /// the count.
    /// </summary>
    public int MaxProtocolErrors { get; init; } = 50;

    public Pop3Utf8Messages Utf8Messages { get; init; }

    /// <summary>
    /// The text of the greeting. '&lt;' and '&gt;' are replaced with '(' and ')', because clients would try APOP if the
    /// text looked like a timestamp (STANXPOP3-V0012).
    /// </summary>
    public string Banner { get; init; } = "MailCluster POP3 ready";

    /// <summary>The IMPLEMENTATION value that CAPA shows after login (RFC 2449 §6.9); null omits it.</summary>
    public string? Implementation { get; init; } = "MailCluster";

    /// <summary>
    /// The greeting and CAPA responses, built on first use and shared by the listener's sessions. A race is harmless,
    /// because both sessions build equal values.
    /// </summary>
    internal Pop3Announcements Announcements => field ??= new(this);

    /// <summary>Whether USER, PASS and the SASL mechanisms that send the password are allowed.</summary>
    public bool AllowsPassword(bool isTlsActive) => isTlsActive || LoginType == LoginType.PlainTextLogin;

    public bool AllowsMechanism(string name, SaslChannel channel) =>
        (channel != SaslChannel.Clear || LoginType != LoginType.SecureLogin)
        && SaslMechanisms.Fits(name, channel, LoginType != LoginType.PlainTextLogin);
}
