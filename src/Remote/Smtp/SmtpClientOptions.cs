using System.Collections.Immutable;
using System.Security.Cryptography.X509Certificates;

namespace MailCluster.Remote.Smtp;

/// <summary>How the node speaks to hosts elsewhere and how many connections it keeps.</summary>
public sealed record SmtpClientOptions
{
    /// <summary>
    /// What we call ourselves in EHLO: a name with A-labels that leads to this node's address, since many hosts look
    /// (RFC 5321 §4.1.1.1).
    /// </summary>
    public required string HostName { get; init; }

    /// <summary>
    /// Names by which nodes of this cluster answer EHLO, besides <see cref="HostName"/>: a host that has one of them is
    /// ourselves, and mail to it would go round. Default: none.
    /// </summary>
    public ImmutableArray<string> OwnNames { get; init; } = [];

    /// <summary>Authorities that are trusted besides the system's. Default: none.</summary>
    public X509Certificate2Collection? Roots { get; init; }

    /// <summary>
    /// Connections to one host at once, 1 to 1000. Default 20, as Postfix has it: more is what large receivers take for
    /// a flood.
    /// </summary>
    public int ConnectionsPerHostMax { get; init; } = 20;

    /// <summary>
    /// Connections of the node, idle ones included, 1 to 100,000. Default 1000: about 20 KiB each, and far from the
    /// usual limit of open files.
    /// </summary>
    public int ConnectionsMax { get; init; } = 1000;

    /// <summary>
    /// How long a connection waits for the next message, 0.1 s to 5 minutes. Default 5 s: the next message of a queue
    /// comes sooner, and a host's places are not taken from others for nothing.
    /// </summary>
    public TimeSpan IdleMax { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Messages on one connection, 1 to 100,000. Default 100: the cost of opening is a hundredth then, and hosts that
    /// allow less say 421, which costs nothing but a new connection.
    /// </summary>
    public int MessagesMax { get; init; } = 100;

    /// <summary>
    /// How long a transfer waits while all connections that may be open are in use, 0.1 s to 10 minutes. Default 30 s:
    /// then it is deferred, and its place in memory is free for a host that has room.
    /// </summary>
    public TimeSpan FreeConnectionMax { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Transfers that wait so, 0 to 100,000. Default 10,000; beyond it they are deferred at once.</summary>
    public int WaitingMax { get; init; } = 10_000;

    /// <summary>
    /// Addresses that one transfer tries, 1 to 50; after them each further host gets one try. Default 5, as Postfix has
    /// it: a domain with many dead addresses holds nobody up for hours.
    /// </summary>
    public int AddressesMax { get; init; } = 5;

    /// <summary>How long the end of the transport waits for transfers that are on their way. Default 10 s.</summary>
    public TimeSpan DrainMax { get; init; } = TimeSpan.FromSeconds(10);

    public SmtpClientTimes Times { get; init; } = new();
}

/// <summary>
/// How long each step of a client may take: the minima of RFC 5321 §4.5.3.2, which [MS-OXSMTP] 3.1.2 asks for as well
/// (OXSMTP-TMR-03). Checked once a second. Each is 0.1 s to 1 hour.
/// </summary>
public sealed record SmtpClientTimes
{
    /// <summary>Until TCP is connected. Default 30 s, as Postfix has it: the standard names none.</summary>
    public TimeSpan Connect { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>§4.5.3.2.1. Default 5 minutes: a busy host accepts and greets later.</summary>
    public TimeSpan Greeting { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>EHLO, HELO, STARTTLS with its handshake, each line of AUTH. Default 5 minutes, as for MAIL.</summary>
    public TimeSpan Hello { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>§4.5.3.2.2; RSET too. Default 5 minutes.</summary>
    public TimeSpan Mail { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>§4.5.3.2.3. Default 5 minutes: long lists and aliases are looked through.</summary>
    public TimeSpan Recipient { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>§4.5.3.2.4. Default 2 minutes.</summary>
    public TimeSpan DataStart { get; init; } = TimeSpan.FromMinutes(2);

    /// <summary>§4.5.3.2.5: one piece of up to 64 KiB. Default 3 minutes.</summary>
    public TimeSpan DataBlock { get; init; } = TimeSpan.FromMinutes(3);

    /// <summary>
    /// §4.5.3.2.6. Default 10 minutes: who gives up sooner sends the message twice.
    /// </summary>
    public TimeSpan DataEnd { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>For the answer to QUIT. Default 2 s: nothing depends on it.</summary>
    public TimeSpan Quit { get; init; } = TimeSpan.FromSeconds(2);
}
