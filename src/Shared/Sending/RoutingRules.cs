using MailCluster.Shared.Accounts;

namespace MailCluster.Shared.Sending;

/// <summary>Says where the mailboxes of a hosted domain are. The first three numbers are stored.</summary>
internal enum DomainRouting
{
    /// <summary>An earlier version added the domain. It is local unless its tenant is locked or terminated.</summary>
    Unset = 0,
    Auto = 1,
    Local = 2,

    /// <summary>The mailboxes are here, and the MX is a filter that passes the mail on.</summary>
    Gateway = 3,

    /// <summary>The mailboxes are elsewhere, also for the domain's own tenant.</summary>
    Remote = 4,
}

/// <summary>Where the MX records of a hosted domain lead. The numbers are stored.</summary>
internal enum MxLocation
{
    /// <summary>The lookup has failed, or none was made.</summary>
    Unknown = 0,
    Here = 1,
    Elsewhere = 2,

    /// <summary>The domain does not exist, or has no MX host that can be reached.</summary>
    Nowhere = 3,
}

/// <summary>Why mail for a hosted domain is delivered here, or is not.</summary>
internal enum RoutingReason
{
    Inside,
    SetLocal,
    SetGateway,
    NoRemoteMail,
    FromGateway,
    MxHere,
    MxUnreachable,
    NoMx,
    NoResolver,
    MxElsewhere,

    /// <summary>The domain has no MX record, and its address record leads to another host.</summary>
    AddressElsewhere,
    SetRemote,
    LookupFailed,

    /// <summary>The domain is not hosted yet. It is ordered, and its MX already leads here.</summary>
    AwaitsProof,
}

/// <summary>Decides whether mail from outside a tenant is delivered here or follows the MX (decision 95).</summary>
internal static class RoutingRules
{
    /// <summary>Returns the routing that applies. A customer who is locked may have left without notice.</summary>
    public static DomainRouting ActsAs(DomainRouting routing, HostLock tenantLock) => routing switch
    {
        DomainRouting.Unset or DomainRouting.Gateway when tenantLock != HostLock.None => DomainRouting.Auto,
        DomainRouting.Unset => DomainRouting.Local,
        _ => routing,
    };

    /// <summary>Returns null if DNS decides.</summary>
    public static RoutingReason? DecideBySettings(DomainRouting routing, HostLock tenantLock, bool sendsRemoteMail) =>
        ActsAs(routing, tenantLock) switch
        {
            DomainRouting.Local => RoutingReason.SetLocal,
            DomainRouting.Gateway => RoutingReason.SetGateway,
            _ => sendsRemoteMail ? null : RoutingReason.NoRemoteMail,
        };

    /// <summary>
    /// Adapts the decision by DNS to the routing remote. Nobody reads the mailboxes here, so only an MX that leads here
    /// keeps the mail. A missing MX causes a bounce, and a failed lookup a delay.
    /// </summary>
    public static RoutingReason ForRemote(RoutingReason byDns) => byDns switch
    {
        RoutingReason.MxHere => RoutingReason.MxHere,
        RoutingReason.LookupFailed or RoutingReason.NoResolver => RoutingReason.LookupFailed,
        _ => RoutingReason.SetRemote,
    };

    public static RoutingReason DecideByDns(MxLocation found, MxLocation lastKnown, bool resolverWorks) =>
        (found == MxLocation.Unknown ? lastKnown : found) switch
        {
            MxLocation.Here => RoutingReason.MxHere,
            MxLocation.Elsewhere => RoutingReason.MxElsewhere,
            MxLocation.Nowhere => RoutingReason.NoMx,
            _ => resolverWorks ? RoutingReason.LookupFailed : RoutingReason.NoResolver,
        };

    /// <summary>Other mail enters the outbound queue, where the decision is repeated before each attempt.</summary>
    public static bool IsLocal(this RoutingReason reason) =>
        !reason.IsElsewhere() && reason is not (RoutingReason.LookupFailed or RoutingReason.AwaitsProof);

    /// <summary>Returns whether the mail is sent to another host now. Other mail that is not local waits.</summary>
    public static bool IsElsewhere(this RoutingReason reason) =>
        reason is RoutingReason.MxElsewhere or RoutingReason.AddressElsewhere or RoutingReason.SetRemote;

    /// <summary>Returns a clause for the trace and the domain's page.</summary>
    public static string Explain(this RoutingReason reason) => reason switch
    {
        RoutingReason.Inside => "the sender is in the same tenant",
        RoutingReason.SetLocal => "the domain's routing is local",
        RoutingReason.SetGateway => "the domain's routing is gateway",
        RoutingReason.SetRemote => "the domain's routing is remote",
        RoutingReason.NoRemoteMail => "this host sends no remote mail",
        RoutingReason.FromGateway => "the domain's own gateway has passed it on",
        RoutingReason.MxHere => "the domain's MX leads to this host",
        RoutingReason.MxUnreachable => "the domain's other mail servers cannot be reached",
        RoutingReason.NoMx => "DNS names no usable MX host for the domain",
        RoutingReason.NoResolver => "this host's resolver does not answer",
        RoutingReason.MxElsewhere => "the domain's MX leads to another host",
        RoutingReason.AddressElsewhere => "the domain has no MX record, and its address leads to another host",
        RoutingReason.AwaitsProof => "the domain waits for its proof of ownership",
        _ => "the domain's MX could not be looked up",
    };
}
