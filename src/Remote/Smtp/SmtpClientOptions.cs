using System.Collections.Immutable;
using System.Security.Cryptography.X509Certificates;
using MailCluster.Remote.Feedback;

namespace MailCluster.Remote.Smtp;

/// <summary>The settings of the SMTP client and its connection pool.</summary>
public sealed record SmtpClientOptions
{
    /// <summary>Is told the domain and the result of each session that counts for a TLS report.</summary>
    internal Action<string, TlsSession>? OnSession { get; init; }

    /// <summary>
    /// The name sent in EHLO, with A-labels. It should resolve to this node's address, because many servers check that
    /// (RFC 5321 §4.1.1.1).
    /// </summary>
    public required string HostName { get; init; }

    /// <summary>
    /// The names, besides <see cref="HostName"/>, with which the nodes of this cluster answer EHLO. A server that
    /// announces one of them is this cluster, so sending to it would loop. The default is none.
    /// </summary>
    public ImmutableArray<string> OwnNames { get; init; } = [];

    /// <summary>The CAs that are trusted in addition to the system's. The default is none.</summary>
    public X509Certificate2Collection? Roots { get; init; }

    /// <summary>
    /// The maximum number of concurrent connections to one host, 1 to 1000. The default is 20, as in Postfix; large
    /// receivers treat more as a flood.
    /// </summary>
    public int ConnectionsPerHostMax { get; init; } = 20;

    /// <summary>
    /// The maximum number of connections of this node, including idle ones, 1 to 100,000. The default is 1000, well
    /// below the usual open file limit. Each takes about 20 KiB.
    /// </summary>
    public int ConnectionsMax { get; init; } = 1000;

    /// <summary>
    /// How long an idle connection stays open, 0.1 s to 5 minutes. The default is 5 s: a busy queue reuses it sooner,
    /// and a longer time would only occupy the server's connection slots.
    /// </summary>
    public TimeSpan IdleMax { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The maximum number of messages per connection, 1 to 100,000. The default is 100, which makes the cost of
    /// connecting negligible. A server with a lower limit replies 421, which only costs a new connection.
    /// </summary>
    public int MessagesMax { get; init; } = 100;

    /// <summary>
    /// How long a delivery waits for a free connection slot, 0.1 s to 10 minutes. The default is 30 s. The delivery is
    /// then deferred, which makes room for mail to other hosts.
    /// </summary>
    public TimeSpan FreeConnectionMax { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The maximum number of deliveries that wait for a slot, 0 to 100,000. The default is 10,000. Further ones are
    /// deferred at once.
    /// </summary>
    public int WaitingMax { get; init; } = 10_000;

    /// <summary>
    /// The number of addresses that one delivery tries, 1 to 50. After that, each remaining host gets one try. The
    /// default is 5, as in Postfix, so that a domain with many dead addresses does not block a delivery for hours.
    /// </summary>
    public int AddressesMax { get; init; } = 5;

    /// <summary>How long shutdown waits for deliveries in progress. The default is 10 s.</summary>
    public TimeSpan DrainMax { get; init; } = TimeSpan.FromSeconds(10);

    public SmtpClientTimes Times { get; init; } = new();
}

/// <summary>
/// The timeouts of the SMTP client, each 0.1 s to 1 hour and checked once a second. The defaults are the minimums of
/// RFC 5321 §4.5.3.2, which [MS-OXSMTP] 3.1.2 also specifies (OXSMTP-TMR-03).
/// </summary>
public sealed record SmtpClientTimes
{
    /// <summary>The TCP connect timeout. The standard has none, so the default is 30 s as in Postfix.</summary>
    public TimeSpan Connect { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The wait for the greeting (§4.5.3.2.1). The default is 5 minutes, because busy servers greet late.
    /// </summary>
    public TimeSpan Greeting { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// The timeout for EHLO, HELO, STARTTLS, the handshake and each AUTH step. The default is 5 minutes.
    /// </summary>
    public TimeSpan Hello { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>The timeout for MAIL and RSET (§4.5.3.2.2). The default is 5 minutes.</summary>
    public TimeSpan Mail { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// The timeout for RCPT (§4.5.3.2.3). The default is 5 minutes, because a server may expand long lists.
    /// </summary>
    public TimeSpan Recipient { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>The wait for the 354 reply to DATA (§4.5.3.2.4). The default is 2 minutes.</summary>
    public TimeSpan DataStart { get; init; } = TimeSpan.FromMinutes(2);

    /// <summary>The timeout for sending one block of up to 64 KiB (§4.5.3.2.5). The default is 3 minutes.</summary>
    public TimeSpan DataBlock { get; init; } = TimeSpan.FromMinutes(3);

    /// <summary>
    /// The wait for the final reply (§4.5.3.2.6). The default is 10 minutes, because giving up sooner causes
    /// duplicates.
    /// </summary>
    public TimeSpan DataEnd { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>The wait for the reply to QUIT. The default is 2 s, because nothing depends on it.</summary>
    public TimeSpan Quit { get; init; } = TimeSpan.FromSeconds(2);
}
