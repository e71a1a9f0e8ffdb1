using System.Collections.Immutable;
using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Remote.RelayDomains;
using MailCluster.Shared;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Domains;
using MailCluster.Storage.Stores.Migration;
using static System.FormattableString;

namespace MailCluster.Admin.Domains.RelayDomains;

/// <summary>Manages the relay hosts that receive the mail for a domain's unknown recipients.</summary>
internal sealed class RelayOperations(
    CallerDirectory lookup, IDirectoryStore directory, DomainSettingStore settings, RelayRoutes routes,
    RecipientProbe probe, OutboundMail outbound, OutboundOptions options, MoveStore moves)
{
    private const int HostsMax = 5;

    public Task<Outcome<RelayView>> GetAsync(Caller caller, string name, CancellationToken cancellationToken) =>
        lookup.Domain(caller, Permission.ReadTenant, name, cancellationToken).RunAsync<RelayView>(async domain =>
            await ViewAsync(domain, cancellationToken));

    public Task<Outcome<RelayView>> SetAsync(
        Caller caller, string name, RelayRequest request, CancellationToken cancellationToken) =>
        lookup.Domain(caller, Permission.ChangeTenant, name, cancellationToken).RunAsync<RelayView>(async domain =>
        {
            var read = await ReadAsync(request, caller.IsHost, cancellationToken);
            if (read.IsRefused)
            {
                return read.Refusal;
            }

            var old = TargetOf(domain);
            var target = read.Value;
            using (caller.Audit("domain.relay", domain).Set("hosts", HostsText(old), HostsText(target))
                .Set("tls", old is null ? null : NameOf(old.Tls), NameOf(target.Tls)))
            {
                await settings.SetRelayAsync(domain, target.Stored, cancellationToken);
            }

            // Mail that the old hosts did not take need not wait for the end of its backoff.
            outbound.Retry(QueueOf(domain));
            return await ViewAsync(domain with { Relay = target.Stored }, cancellationToken);
        });

    /// <param name="isForced">Removes the hosts even if mail is waiting for them.</param>
    public Task<Refusal?> RemoveAsync(
        Caller caller, string name, bool isForced, CancellationToken cancellationToken) =>
        lookup.Domain(caller, Permission.ChangeTenant, name, cancellationToken).RunAsync(async domain =>
        {
            if (!isForced && domain.Relay is not null)
            {
                var refusal = await RequireUnusedAsync(domain, cancellationToken);
                if (refusal is not null)
                {
                    return refusal;
                }
            }

            using var audit = caller.Audit("domain.relay", domain).Set("hosts", HostsText(TargetOf(domain)), null)
                .Set("trusted", domain.TrustedServers, null);
            await settings.SetRelayAsync(domain, null, cancellationToken);
            return null;
        });

    /// <summary>Only the host may trust a server, because a tenant could forward forged mail that way.</summary>
    public Task<Outcome<RelayView>> TrustAsync(
        Caller caller, string name, RelayTrustRequest request, CancellationToken cancellationToken) =>
        lookup.Domain(caller, Permission.ChangeHost, name, cancellationToken).RunAsync<RelayView>(async domain =>
        {
            var networks = request.Networks.Select(static text => TrustedServers.Parse(text ?? "")).Distinct().ToList();
            if (networks.Count > TrustedServers.NetworksMax || networks.Contains(null))
            {
                return Refusal.Invalid(
                    "The list of networks",
                    $"Name up to {TrustedServers.NetworksMax} IP addresses, or networks such as 192.0.2.0/28. "
                    + "A network may be as large as /24, or /48 in IPv6.");
            }

            var stored = networks.Count == 0 ? null : string.Join(' ', networks);
            using (caller.Audit("domain.relay-trust", domain).Set("trusted", domain.TrustedServers, stored))
            {
                await settings.SetTrustAsync(domain, stored, cancellationToken);
            }

            return await ViewAsync(domain with { TrustedServers = stored }, cancellationToken);
        });

    /// <summary>Asks the relay hosts about a recipient, without the cache.</summary>
    public Task<Outcome<RelayTestView>> TestAsync(
        Caller caller, string name, RelayTestRequest request, CancellationToken cancellationToken) =>
        lookup.Domain(caller, Permission.ChangeTenant, name, cancellationToken).RunAsync<RelayTestView>(async domain =>
        {
            var queue = QueueOf(domain);
            var parts = (request.Recipient?.Trim() ?? "postmaster").Split('@', 2);
            if (parts is [_, var other] && DomainName.ToAscii(other) != queue.Domain)
            {
                return Refusal.Invalid("The recipient", $"Use an address in {domain.Name}.");
            }

            if (MailAddressText.LocalPartFault(parts[0]) is { } fault)
            {
                return Refusal.Invalid("The recipient", fault);
            }

            if (domain.Relay is null)
            {
                return Refusal.Conflict("The domain has no relay host", $"Set a relay host for {domain.Name} first.");
            }

            return await ProbeAsync(queue, $"{parts[0]}@{queue.Domain}");
        });

    private static QueueKey QueueOf(DomainRecord domain) => new(DomainName.ToAscii(domain.Name), domain.Tenant);

    private static RelayTarget? TargetOf(DomainRecord domain) =>
        domain.Relay is { } stored ? RelayTarget.FromStored(stored) : null;

    private static string? HostsText(RelayTarget? target) => target is null ? null : string.Join(", ", target.Hosts);

    private static string NameOf(RelayTls tls) => tls.ToString().ToLowerInvariant();

    private async Task<Refusal?> RequireUnusedAsync(DomainRecord domain, CancellationToken cancellationToken)
    {
        var queued = await settings.CountRelayedAsync(domain, cancellationToken);
        if (queued > 0)
        {
            return Refusal.Conflict(
                "Mail is waiting for the relay host",
                Invariant($"Queued messages for the relay host of {domain.Name}: {queued}. Without it they would ")
                + "follow the domain's MX records, and bounce if those name this server. Wait until they are "
                + "delivered, name another host, or force the removal.");
        }

        var users = await moves.CountRelayedAsync(domain.Id, cancellationToken);
        if (users > 0)
        {
            return Refusal.Conflict(
                "Users are still at the relay host",
                Invariant($"Users of {domain.Name} whose mail goes to the relay host: {users}. ")
                + "Finish or cancel their move, or force the removal.");
        }

        return null;
    }

    private async Task<RelayTestView> ProbeAsync(QueueKey queue, string address)
    {
        var answer = await probe.AskAsync(queue, address);
        var acceptsAll = false;
        if (answer.State == ProbeResult.Exists)
        {
            var forUnknown = await probe.AskAsync(queue, $"no-such-user-{Guid.NewGuid():N}@{queue.Domain}");
            acceptsAll = forUnknown.State == ProbeResult.Exists;
        }

        return new RelayTestView(address, answer.State.ToString().ToLowerInvariant(), answer.Detail, acceptsAll);
    }

    private async Task<Outcome<RelayTarget>> ReadAsync(
        RelayRequest request, bool isNamedByHost, CancellationToken cancellationToken)
    {
        var wanted = request.Tls?.ToLowerInvariant() ?? NameOf(RelayTls.Opportunistic);
        if (Array.FindAll(Enum.GetValues<RelayTls>(), level => NameOf(level) == wanted) is not [var tls])
        {
            return Refusal.Invalid("The TLS level", "Use opportunistic, required or verified.");
        }

        if (request.Hosts.Count is 0 or > HostsMax)
        {
            return Refusal.Invalid("The list of hosts", $"Name 1 to {HostsMax} hosts.");
        }

        ImmutableArray<RelayHost> hosts = [];
        foreach (var text in request.Hosts)
        {
            if (!RelayHost.TryParse(text ?? "", out var host))
            {
                return Refusal.Invalid(
                    "One of the hosts",
                    "Use a name or an IP address with an optional port, such as old.example.test:25 or "
                    + "[2001:db8::1]:25.");
            }

            if (await routes.FindObstacleAsync(host, isNamedByHost, cancellationToken) is { } obstacle)
            {
                return Refusal.Invalid("One of the hosts", obstacle + ".");
            }

            if (!hosts.Contains(host))
            {
                hosts = hosts.Add(host);
            }
        }

        return new RelayTarget(hosts, tls, isNamedByHost);
    }

    private async Task<RelayView> ViewAsync(DomainRecord domain, CancellationToken cancellationToken)
    {
        var trusted = domain.TrustedServers?.Split(' ') ?? [];
        if (TargetOf(domain) is not { } target)
        {
            return new([], NameOf(RelayTls.Opportunistic), 0, []) { Trusted = trusted };
        }

        var warnings = new List<string>();
        if (await directory.FindAliasAsync(AliasRecord.CatchAll, domain.Name, cancellationToken) is not null)
        {
            warnings.Add($"The catch-all alias *@{domain.Name} takes all unknown recipients, so none is relayed.");
        }

        if (!options.IsOn)
        {
            warnings.Add("Outbound delivery is off (Outbound.Enabled), so relayed mail stays in the queue.");
        }

        return new(
            [.. target.Hosts.Select(static host => host.ToString())], NameOf(target.Tls),
            await settings.CountRelayedAsync(domain, cancellationToken), warnings) { Trusted = trusted };
    }
}
