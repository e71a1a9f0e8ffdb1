using System.Diagnostics.CodeAnalysis;
using MailCluster.Actors.Outbound;
using MailCluster.Shared.Smtp.Client;

namespace MailCluster.Remote.Smtp;

/// <summary>Why a host got no mail over a connection.</summary>
internal sealed record HostFault(HostFailure Reason, HostReply Reply)
{
    /// <summary>RFC 3463 §3.5: 4.4.1 no answer from host, 4.4.2 bad connection.</summary>
    public static readonly HostFault TimedOut =
        new(HostFailure.TimedOut, new HostReply(0, "4.4.1", "The host did not answer in time"));

    public static readonly HostFault Closed =
        new(HostFailure.Closed, new HostReply(0, "4.4.2", "The connection was lost"));

    public static readonly HostFault Refused =
        new(HostFailure.Refused, new HostReply(0, "4.4.1", "The host refused the connection"));

    /// <summary>Known at once, as on a machine without IPv6: it says nothing of the host.</summary>
    public static readonly HostFault NoNetwork =
        new(HostFailure.Refused, new HostReply(0, "4.4.1", "The host's network is unreachable"));

    public static readonly HostFault NoTls =
        new(HostFailure.Tls, new HostReply(0, "4.7.10", "TLS is required, but the host does not offer it"));

    public static readonly HostFault HandshakeFailed =
        new(HostFailure.Tls, new HostReply(0, "4.7.5", "The TLS handshake with the host failed"));

    public static readonly HostFault WrongCertificate =
        new(HostFailure.Certificate, new HostReply(0, "4.7.5", "The host's certificate failed verification"));

    public static readonly HostFault Loop =
        new(HostFailure.Loop, new HostReply(0, "5.4.6", "Mail for the domain loops back to this server"));

    /// <summary>The same of a backup host: those before it may come back.</summary>
    public static readonly HostFault BackupLoop = Loop with { Reply = new HostReply(0, "4.4.6", Loop.Reply.Text) };

    public static readonly HostFault NoRequireTls =
        new(HostFailure.RequireTls, new HostReply(0, "5.7.30", "REQUIRETLS support required"));

    /// <summary>RFC 8689 §4.2.1: what a message with REQUIRETLS lacks.</summary>
    public static readonly HostReply EncryptionNeeded =
        new(0, "5.7.10", "Encryption needed: no mail server of the domain offers verified TLS");

    /// <summary>REQUIRETLS can never be had from this host as it is: another attempt changes nothing.</summary>
    public bool IsUnmetRequirement =>
        Reason is HostFailure.RequireTls or HostFailure.Certificate || ReferenceEquals(this, NoTls);

    /// <summary>A server's own reply says most about a failure, and a failed connection says least.</summary>
    private int Detail => Reply.Code != 0 ? 2
        : Reason is HostFailure.Refused or HostFailure.TimedOut or HostFailure.Closed ? 0 : 1;

    /// <summary>Whether this fault explains a failed delivery better than an earlier one.</summary>
    public bool Supersedes([NotNullWhen(false)] HostFault? earlier) =>
        earlier is null || Detail > earlier.Detail || (Detail == earlier.Detail && Reply.Code == 0);

    public static HostFault Of(ReplyFault fault) => new(HostFailure.Protocol, new HostReply(0, "4.5.0", fault switch
    {
        ReplyFault.NoCode => "The host answered without a reply code",
        ReplyFault.MixedCodes => "The host answered with several codes in one reply",
        ReplyFault.LineTooLong => "The host answered with a line that is too long",
        _ => "The host sent a reply that is too long",
    }));

    public static RemoteReply ReplyOf(in HostReply reply) =>
        new(reply.Code, reply.Status, reply.Text) { Verbatim = reply.Verbatim };
}
