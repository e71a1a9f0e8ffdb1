using System.Collections.Immutable;
using MailCluster.Shared.Sasl;

namespace MailCluster.Shared.Imap;

/// <summary>The settings of one IMAP listener, shared by all its sessions. Sizes are in bytes.</summary>
public sealed class ImapSessionOptions
{
    /// <summary>Room for a list of 190,000 ten-digit UIDs: Roundcube sends all hits of a search in one line.</summary>
    internal const int DefaultCommandSize = 2 * 1024 * 1024;

    /// <summary>
    /// The limit of a line before login, which bounds what an anonymous client can hold (invariant I8).
    /// </summary>
    internal const int CommandSizeBeforeLogin = 16 * 1024;

    public LoginType LoginType { get; init; } = LoginType.SecureLogin;

    /// <summary>Offers STARTTLS on plaintext connections (RFC 9051 §6.2.1).</summary>
    public bool OffersStartTls { get; init; }

    /// <summary>
    /// The SASL mechanisms in the order advertised. <see cref="CreateSaslExchange"/> must support each of them.
    /// </summary>
    public ImmutableArray<string> Mechanisms { get; init; } = SaslMechanisms.OfOurOwn;

    /// <summary>Works like <see cref="Pop3.Pop3SessionOptions.CreateSaslExchange"/>.</summary>
    public Func<string, ChannelBinding?, ISaslExchange?> CreateSaslExchange { get; init; } = static (_, _) => null;

    /// <summary>The maximum length of a line including CRLF. Literals are not counted.</summary>
    public int MaxCommandSize { get; init; } = DefaultCommandSize;

    /// <summary>
    /// The maximum size of a literal other than an APPEND message. Before login it also limits the whole command; after
    /// login a command may have <see cref="MaxCommandSize"/> bytes more.
    /// </summary>
    public int MaxLiteralSize { get; init; } = 64 * 1024;

    /// <summary>The maximum size of an appended message (RFC 7889 §4).</summary>
    public long MaxMessageSize { get; init; } = 36 * 1024 * 1024;

    /// <summary>The number of failed logins allowed. One more ends the session. 0 means no limit.</summary>
    public int MaxLogonFailures { get; init; } = 3;

    /// <summary>
    /// The number of BAD replies allowed in a row. One more ends the session. Real clients stay far below it.
    /// </summary>
    public int MaxProtocolErrors { get; init; } = 50;

    public string Banner { get; init; } = "MailCluster IMAP ready";

    /// <summary>The server version that ID reports (RFC 2971 §3.2).</summary>
    public string Version { get; init; } = "";

    public bool AllowsPassword(bool isTlsActive) => isTlsActive || LoginType == LoginType.PlainTextLogin;

    public bool AllowsMechanism(string name, SaslChannel channel) =>
        (channel != SaslChannel.Clear || LoginType != LoginType.SecureLogin)
        && SaslMechanisms.Fits(name, channel, LoginType != LoginType.PlainTextLogin);
}
