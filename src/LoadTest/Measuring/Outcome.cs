using MailCluster.LoadTest.Loops;

namespace MailCluster.LoadTest.Measuring;

/// <summary>The protocol step that a client had reached.</summary>
internal enum Stage
{
    Connect,
    Greeting,
    Ehlo,
    Tls,
    Auth,
    Mail,
    Rcpt,
    Data,
    Body,
    Login,
    Stat,
    Retr,
    Dele,
    Quit,
    Select,
    Fetch,
    Store,
    Search,
    Move,
    Idle,
    List,
    Uidl,
    Noop,
}

/// <summary>The result of an operation: success, or the stage at which it failed and why.</summary>
/// <param name="Code">
/// The SMTP reply code or HTTP status, -1 for POP3's -ERR, one of the constants below, 1 for success, or 0 if
/// there was no reply.
/// </param>
internal readonly record struct Outcome(Stage Stage, int Code, ConnectionEnd End)
{
    public const int No = -2;
    public const int Bad = -3;
    public const int MethodError = -4;
    public const int NotJson = -5;

    public static readonly Outcome Done = new(Stage.Quit, 1, ConnectionEnd.None);

    public bool IsDone => Code == 1;

    /// <summary>True if the server rejected the client with a negative greeting or a TLS alert.</summary>
    public bool IsRejected => this is { Stage: Stage.Greeting, Code: not 0 } or { End: ConnectionEnd.TlsAlert };

    public static Outcome Refused(Stage stage, int code) => new(stage, code, ConnectionEnd.None);

    public static Outcome Lost(Stage stage, Connection connection) => new(stage, 0, connection.End);

    /// <summary>Describes the failure. The set of texts is fixed, because results are grouped by them.</summary>
    public string Reason => Code switch
    {
        -1 => "-ERR",
        No => "NO",
        Bad => "BAD",
        MethodError => "JMAP error",
        NotJson => "not JSON",
        > 1 => Code.ToString(System.Globalization.CultureInfo.InvariantCulture),
        _ => End switch
        {
            ConnectionEnd.Refused => "connection refused",
            ConnectionEnd.Unreachable => "unreachable",
            ConnectionEnd.NoPort => "no free port here",
            ConnectionEnd.NoDescriptor => "no free descriptor here",
            ConnectionEnd.ClosedByPeer => "closed by the server",
            ConnectionEnd.Reset => "reset by the server",
            ConnectionEnd.TimedOut => "no answer in time",
            ConnectionEnd.TlsFailed => "TLS failed",
            ConnectionEnd.TlsAlert => "TLS alert",
            _ => "closed here",
        },
    };
}
