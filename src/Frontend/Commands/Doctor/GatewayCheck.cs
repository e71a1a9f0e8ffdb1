using System.Collections.Immutable;
using System.Net;
using MailCluster.Actors.Storage;
using MailCluster.Remote.Routing;
using MailCluster.Shared.Sending;

namespace MailCluster.Frontend.Commands.Doctor;

/// <summary>Finds the domains that have a gateway, or may have one, which the host has not declared.</summary>
internal sealed class GatewayCheck(DoctorContext context, MxLocator locator)
{
    private readonly ImmutableArray<IPNetwork> _relayFrom =
        [.. context.Options.Smtp.Bindings.SelectMany(static binding => binding.RelayFrom)];

    /// <returns>Null if nothing suggests such a gateway.</returns>
    public async Task<Finding?> JudgeAsync(DomainRecord domain)
    {
        if (domain.Gateway is not null)
        {
            return null;
        }

        var declare = context.Hints.Command($"domain gateway {domain.Name} NETWORK...");
        if (domain.Routing == DomainRouting.Gateway)
        {
            // Trusted servers stand in for the networks, but only for the domain's own recipients.
            return domain.TrustedServers is not null && _relayFrom.IsEmpty ? null : Finding.Warning(
                domain.Name,
                "The routing is gateway, but its networks are not named. Its mail can fail SPF and DMARC, and counts "
                + "as the host's own if RelayFrom lists it.",
                $"Name them: {declare}");
        }

        if (_relayFrom.IsEmpty || !await MayRelayAsync(domain))
        {
            return null;
        }

        return Finding.Warning(
            domain.Name,
            "The MX is elsewhere. If it is a gateway that RelayFrom lists, mail from outside counts as the host's own, "
            + "and a forged From can get a DKIM signature.",
            $"Declare the gateway: {declare}\n"
            + $"Then: {context.Hints.Command($"domain routing {domain.Name} gateway")}\n"
            + $"Or, if the mail has moved: {context.Hints.Command($"domain routing {domain.Name} remote")}");
    }

    private async Task<bool> MayRelayAsync(DomainRecord domain)
    {
        var mx = await locator.FindAsync(domain.Name);
        if (mx.Addresses.Any(address => _relayFrom.Any(network => network.Contains(address))))
        {
            return true;
        }

        // A gateway often sends from other addresses than its MX has, but not from this machine.
        var isOnLoopback = mx.Addresses.Any(IPAddress.IsLoopback);
        var listsOthers = _relayFrom.Any(static network => !IPAddress.IsLoopback(network.BaseAddress));
        return domain.Routing != DomainRouting.Remote && !mx.Addresses.IsEmpty && (isOnLoopback || listsOthers);
    }
}
