namespace MailCluster.Frontend.Options;

public enum BindingTls
{
    None,

    /// <summary>The connection is unencrypted until STARTTLS or STLS (RFC 3207, RFC 2595).</summary>
    StartTls,

    /// <summary>The connection uses TLS from the start (RFC 8314 §3).</summary>
    Implicit,
}

/// <summary>Selects which messages are counted together for MessageRateLimit (OXSMTP-EV-08).</summary>
public enum MessageRateSource
{
    None,
    IPAddress,
    User,
    All,
}

/// <summary>
/// What to do with a connection when the node that counts connections for its IP address does not respond.
/// </summary>
public enum LimitFallback
{
    Refuse,
    Admit,

    /// <summary>Like Refuse, but while that node has failed, each node applies the limit to its own clients.</summary>
    CountLocally,
}

public enum StoreKind
{
    Sqlite,
    PostgreSql,
}

public enum LogFormat
{
    /// <summary>Uses Text on a terminal, and Json when standard output is redirected.</summary>
    Auto,

    /// <summary>One line: time, level, area, event, text, fields.</summary>
    Text,

    /// <summary>One JSON object per line.</summary>
    Json,
}
