using System.Net;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Sending;

namespace MailCluster.Actors.Accounts;

/// <summary>Applies <see cref="RoutingRules"/> with the host's settings and DNS.</summary>
internal interface IDomainRouter
{
    /// <summary>Decides for mail from another tenant or from the host, and for all mail to a remote domain.</summary>
    /// <param name="relayClient">The address of a client that may relay, and could be the domain's gateway.</param>
    ValueTask<RoutingReason> DecideAsync(DomainRecord domain, IPAddress? relayClient);

    /// <summary>Returns whether any of the domain's MX hosts is this host, or it has no MX record.</summary>
    Task<bool> IsBackupMxAsync(DomainRecord domain);

    /// <summary>Returns whether a domain that is not hosted waits for its proof, and its MX leads here.</summary>
    /// <param name="isMxHere">True if a transfer has already shown that the MX is this host.</param>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    Task<bool> AwaitsProofAsync(string domain, bool isMxHere);

    /// <summary>Returns whether the host has declared the client as the gateway of any domain.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    ValueTask<bool> IsAnyGatewayAsync(IPAddress client);

    /// <summary>Starts a lookup if mail from another server suggests that the MX has moved here.</summary>
    void NoteArrival(DomainRecord domain);
}
