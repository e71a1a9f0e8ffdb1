using MailCluster.Shared.Sasl;

namespace MailCluster.Dav;

/// <summary>The settings and callbacks that the node supplies.</summary>
/// <param name="AcceptTicket">Checks a Negotiate token. Null if the keytab has no key for HTTP.</param>
/// <param name="CountLogin">Receives the scheme and the verdict of each login attempt.</param>
/// <param name="CountRequest">Receives the method, the status and the duration of each request.</param>
internal sealed record DavSettings(
    bool AllowsPlainHttp, int MaxRequestsPerUser, Func<byte[], ValueTask<SaslAnswer>>? AcceptTicket,
    Action<string, string> CountLogin, Action<string, int, TimeSpan> CountRequest);
