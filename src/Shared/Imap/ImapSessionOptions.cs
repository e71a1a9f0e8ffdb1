using System.Collections.Immutable;
using MailCluster.Shared.Sasl;

namespace MailCluster.Shared.Imap;

/// <summary>The rules of one binding, shared by all its sessions. Sizes are octets.</summary>
public sealed class ImapSessionOptions
{
    /// <summary>Room for a list of 190,000 ten-digit UIDs: Roundcube sends all hits of a search in one line.</summary>
    internal const int DefaultCommandSize = 2 * 1024 * 1024;

    /// <summary>The limit of a line before login, which bounds what an anonymous client can hold (I8).</summary>
    internal const int CommandSizeBeforeLogin = 16 * 1024;

    public LoginType LoginType { get; init; } = LoginType.SecureLogin;

    /// <summary>STARTTLS while TLS is not active (RFC 9051 §6.2.1).</summary>
    public bool OffersStartTls { get; init; }

    /// <summary>In the order of CAPABILITY; each can be made by <see cref="CreateSaslExchange"/>.</summary>
    public ImmutableArray<string> Mechanisms { get; init; } = SaslMechanisms.OfOurOwn;

    /// <summary>As <see cref="Pop3.Pop3SessionOptions.CreateSaslExchange"/>.</summary>
    public Func<string, ChannelBinding?, ISaslExchange?> CreateSaslExchange { get; init; } = static (_, _) => null;

    /// <summary>Bytes of a line with its CRLF; literals are not counted.</summary>
    public int MaxCommandSize { get; init; } = DefaultCommandSize;

    /// <summary>
    /// Bytes of a literal that is not a message to append. Before login it also limits the whole command; after login a
    /// command may have <see cref="MaxCommandSize"/> bytes more.
    /// </summary>
    public int MaxLiteralSize { get; init; } = 64 * 1024;

    /// <summary>Octets of a message that is appended (RFC 7889 §4).</summary>
    public long MaxMessageSize { get; init; } = 36 * 1024 * 1024;

    /// <summary>The next failed login ends the session; 0: never.</summary>
    public int MaxLogonFailures { get; init; } = 3;

    /// <summary>The next BAD in a row ends the session: far above what any client does.</summary>
    public int MaxProtocolErrors { get; init; } = 50;

    public string Banner { get; init; } = "MailCluster IMAP ready";

    /// <summary>For ID (RFC 2971 §3.2).</summary>
    public string Version { get; init; } = "";

    public bool AllowsPassword(bool isTlsActive) => isTlsActive || LoginType == LoginType.PlainTextLogin;

    public bool AllowsMechanism(string name, SaslChannel channel) =>
        (channel != SaslChannel.Clear || LoginType != LoginType.SecureLogin)
        && SaslMechanisms.Fits(name, channel, LoginType != LoginType.PlainTextLogin);
}
