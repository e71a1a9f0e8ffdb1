using System.Net;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Text;

namespace MailCluster.Frontend.Commands.Doctor;

/// <summary>The mail server that the operator named with --probe.</summary>
/// <param name="Host">A name with A-labels, or an IP address.</param>
/// <param name="Port">The port, or null to use Outbound.Port.</param>
internal sealed record ProbeTarget(string Host, int? Port)
{
    /// <exception cref="CommandException">The text is not a host with an optional port.</exception>
    public static ProbeTarget Parse(string text)
    {
        var target = HostAndPort.TryParse(text, out var host, out var port)
            ? new ProbeTarget(host, port) : new ProbeTarget(text, null);
        host = DomainName.ToAscii(target.Host is ['[', .. var inner, ']'] ? inner : target.Host);
        return IPAddress.TryParse(host, out _) || MailAddressText.DomainFault(host) is null
            ? target with { Host = host }
            : throw new CommandException(
                ExitCode.Usage, "--probe takes a host name or an IP address, with an optional port: mx.example.net:25");
    }
}
