using System.Net;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Sending;

namespace MailCluster.Actors.Accounts;

/// <summary>Applies <see cref="RoutingRules"/> with the host's settings and DNS.</summary>
internal interface IDomainRouter
{
    /// <summary>Decides for mail from another tenant or from the host.</summary>
    /// <param name="relayClient">The address of a client that may relay, and could be the domain's gateway.</param>
    ValueTask<RoutingReason> DecideAsync(DomainRecord domain, IPAddress? relayClient);

    /// <summary>Returns whether any of the domain's MX hosts is this host, or it has no MX record.</summary>
    Task<bool> IsBackupMxAsync(DomainRecord domain);
}
