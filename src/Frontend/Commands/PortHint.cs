using System.Net.Sockets;
using MailCluster.Frontend.Options;

namespace MailCluster.Frontend.Commands;

/// <summary>Explains what to do when the node cannot open one of its ports.</summary>
internal static class PortHint
{
    /// <summary>Returns the message for a start that has failed at a port or a file.</summary>
    public static string Explain(MailClusterOptions options, Exception failure)
    {
        // Kestrel's text names the address: "Failed to bind to address http://127.0.0.1:2525: address already in use."
        var message = failure.Message.Replace("http://", "", StringComparison.Ordinal);
        return $"The node cannot start: {message}{Of(options, message)}";
    }

    /// <param name="failure">The error message, which names the address.</param>
    public static string Of(MailClusterOptions options, string failure)
    {
        foreach (var (key, name, endpoints) in options.Listeners)
        {
            if (endpoints.Any(endpoint => failure.Contains($"{endpoint}:", StringComparison.Ordinal)))
            {
                return $"\nIt is the port of \"{name}\", {key} in the configuration. {AdviceOn(failure)}";
            }
        }

        return "";
    }

    private static string AdviceOn(string failure) =>
        failure.Contains("already in use", StringComparison.Ordinal)
            ? "Another program or node is using it.\n--port-offset 1000 moves all ports of this node out of the way."
        : failure.Contains(new SocketException((int)SocketError.AccessDenied).Message, StringComparison.Ordinal)
            ? "Ports below 1024 need root or the capability CAP_NET_BIND_SERVICE, which mailcluster.service grants."
        : "Set it to an address of this machine. Without IPv6, use 0.0.0.0 instead of [::].";
}
