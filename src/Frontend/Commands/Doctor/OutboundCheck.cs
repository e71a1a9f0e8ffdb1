using System.Net;
using System.Net.Sockets;
using System.Text;
using MailCluster.Frontend.Options;
using MailCluster.Remote.Dns;

namespace MailCluster.Frontend.Commands.Doctor;

/// <summary>Checks that outbound delivery is on, and that a mail server named by the operator can be reached.</summary>
internal static class OutboundCheck
{
    public const string Name = "outbound";

    private const int AddressesPerFamilyMax = 2;

    /// <summary>The longest reply line (RFC 5321 §4.5.3.1.5).</summary>
    private const int GreetingBytesMax = 512;

    /// <summary>Some servers delay their greeting by several seconds to detect spam software.</summary>
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(15);

    public static Finding CheckSetting(DoctorContext context, bool isMailWaiting)
    {
        const string Setting = "Outbound.Enabled";
        const string Fix = "Set Outbound.Enabled to true and restart the node.";
        return context.Options.Outbound.IsOn ? Finding.Ok(Setting, "Outbound delivery is on.")
            : isMailWaiting ? Finding.Error(Setting, "Outbound delivery is off, and mail is waiting for it.", Fix)
            : Finding.Warning(Setting, "Outbound delivery is off, so mail for remote servers stays queued.", Fix);
    }

    public static async Task<List<Finding>> ProbeAsync(
        DoctorContext context, IDnsLookup dns, ProbeTarget? target, CancellationToken cancellationToken)
    {
        var port = target?.Port ?? context.Options.Outbound.Port;
        if (target is null)
        {
            return
            [
                Finding.Skipped($"port {port}", "No other mail server was contacted.",
                    $"Name one that you may connect to: {context.Hints.Command("doctor --probe HOST")}"),
            ];
        }

        var (addresses, isComplete) = IPAddress.TryParse(target.Host, out var literal)
            ? ([literal], true) : await ReverseDnsCheck.ResolveAsync(dns, target.Host, cancellationToken);
        var findings = await Task.WhenAll(addresses.Where(address => ReverseDnsCheck.IsUsed(context, address))
            .GroupBy(static address => address.AddressFamily)
            .SelectMany(static family => family.Take(AddressesPerFamilyMax))
            .Select(address => ConnectAsync(new(address, port), context.Time, cancellationToken)));
        if (findings.Length == 0)
        {
            return
            [
                isComplete
                    ? Finding.Error(target.Host, "The host has no address that Outbound.AddressFamilies allows.",
                        "Give --probe the name of a mail server, such as the host in a domain's MX record.")
                    : Finding.Error(target.Host, "The DNS lookup of the host failed.", ReverseDnsCheck.ResolverFix),
            ];
        }

        // The node tries the next address too, so one that works is enough.
        var isReachable = findings.Any(static finding => finding.Status != FindingStatus.Error);
        return
        [
            .. findings.Select(finding => isReachable && finding.Status == FindingStatus.Error
                ? finding with
                {
                    Status = FindingStatus.Warning,
                    Fix = "Another address of the host works. If this machine has no IPv6 route, set "
                        + "Outbound.AddressFamilies to V4Only.",
                }
                : finding),
        ];
    }

    private static async Task<Finding> ConnectAsync(
        IPEndPoint endpoint, TimeProvider time, CancellationToken cancellationToken)
    {
        var subject = endpoint.ToString();
        using var timeout = new CancellationTokenSource(ProbeTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            using var socket = new Socket(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(endpoint, either.Token);
            if (endpoint.Port == RemoteRouteOptions.TlsPort)
            {
                return Finding.Ok(subject, "Connected. This port starts with TLS, so no greeting was read.");
            }

            var greeting = await ReadGreetingAsync(socket, either.Token);
            if (!greeting.StartsWith("220", StringComparison.Ordinal))
            {
                return Finding.Error(subject, $"Connected, but the server did not greet with 220: \"{greeting}\"",
                    "Try another server. If the reply names a block list, ask that list to remove this machine.");
            }

            _ = await socket.SendAsync("QUIT\r\n"u8.ToArray(), either.Token);
            return Finding.Ok(subject, $"Connected: {greeting}");
        }
        catch (Exception e) when (
            e is SocketException || (e is OperationCanceledException && timeout.IsCancellationRequested))
        {
            return Finding.Error(
                subject, e is SocketException ? $"The connection failed: {e.Message}." : "The connection timed out.",
                $"Allow outbound port {endpoint.Port} in your firewall and ask your hosting provider to unblock it, "
                    + "or send through a smart host (Outbound.Routes).");
        }
    }

    private static async Task<string> ReadGreetingAsync(Socket socket, CancellationToken cancellationToken)
    {
        var buffer = new byte[GreetingBytesMax];
        var length = 0;
        while (length < buffer.Length && !buffer.Contains((byte)'\n')
            && await socket.ReceiveAsync(buffer.AsMemory(length), cancellationToken) is > 0 and var received)
        {
            length += received;
        }

        return Encoding.ASCII.GetString(buffer, 0, length).Split('\n')[0].TrimEnd();
    }
}
