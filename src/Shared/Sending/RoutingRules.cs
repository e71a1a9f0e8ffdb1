using MailCluster.Shared.Accounts;

namespace MailCluster.Shared.Sending;

/// <summary>The host's choice for a hosted domain. The numbers are stored.</summary>
internal enum DomainRouting
{
    /// <summary>An earlier version added the domain. It is local unless its tenant is locked or terminated.</summary>
    Unset = 0,
    Auto = 1,
    Local = 2,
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
    NoRemoteMail,
    FromGateway,
    MxHere,
    MxUnreachable,
    NoMx,
    NoResolver,
    MxElsewhere,
    LookupFailed,
}

/// <summary>Decides whether mail from outside a tenant is delivered here or follows the MX (decision 95).</summary>
internal static class RoutingRules
{
    public static bool IsAuto(DomainRouting routing, HostLock tenantLock) =>
        routing == DomainRouting.Auto || (routing == DomainRouting.Unset && tenantLock != HostLock.None);

    /// <summary>Returns null if DNS decides.</summary>
    public static RoutingReason? DecideBySettings(bool isAuto, bool sendsRemoteMail)
    {
        if (!isAuto)
        {
            return RoutingReason.SetLocal;
        }

        return sendsRemoteMail ? null : RoutingReason.NoRemoteMail;
    }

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
        reason is not (RoutingReason.MxElsewhere or RoutingReason.LookupFailed);

    /// <summary>Returns a clause for the trace and the domain's page.</summary>
    public static string Explain(this RoutingReason reason) => reason switch
    {
        RoutingReason.Inside => "the sender is in the same tenant",
        RoutingReason.SetLocal => "the domain's routing is local",
        RoutingReason.NoRemoteMail => "this host sends no remote mail",
        RoutingReason.FromGateway => "the domain's own gateway has passed it on",
        RoutingReason.MxHere => "the domain's MX leads to this host",
        RoutingReason.MxUnreachable => "the domain's other mail servers cannot be reached",
        RoutingReason.NoMx => "DNS names no usable MX host for the domain",
        RoutingReason.NoResolver => "this host's resolver does not answer",
        RoutingReason.MxElsewhere => "the domain's MX leads to another host",
        _ => "the domain's MX could not be looked up",
    };
}
