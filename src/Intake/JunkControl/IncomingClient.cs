using System.Net;
using MailCluster.Remote.BlockLists;

namespace MailCluster.Intake.JunkControl;

/// <summary>The results that the checks keep for one SMTP connection.</summary>
internal sealed class IncomingClient(IPAddress address)
{
    public IPAddress Address { get; } = address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;

    /// <summary>Null until the DNS lists have been asked.</summary>
    public ClientScore? Score { get; set; }

    /// <summary>The last SPF check, which further recipients of the same sender reuse.</summary>
    public (string Sender, bool HasPassed)? Spf { get; set; }
}
