using MailCluster.Frontend.Options;
using MailCluster.Shared.Sasl;

namespace MailCluster.Frontend.Sasl;

/// <summary>Checks the Kerberos tickets of HTTP clients (RFC 4559).</summary>
internal static class HttpTickets
{
    /// <summary>Returns null if the keytab has no key for HTTP.</summary>
    public static Func<byte[], ValueTask<SaslAnswer>>? CreateCheck(IServiceProvider node, string protocol)
    {
        if (SystemMechanisms.FindNegotiate(node.GetRequiredService<MailClusterOptions>()) is not { } negotiate)
        {
            return null;
        }

        var log = node.GetRequiredService<ILogger<SaslOffer>>();
        if (negotiate.IsFault)
        {
            SaslLog.CannotBeOffered(log, negotiate.Name, negotiate.Words);
            return null;
        }

        SaslLog.Offered(log, negotiate.Name, protocol, negotiate.Words);
        var contexts = node.GetRequiredService<SecurityContexts>();
        return async token =>
        {
            using var slot = new ContextSlot();
            return await contexts.AskAsync(protocol, new SaslStep.AcceptToken(SaslPackage.Kerberos, token, true), slot);
        };
    }
}
