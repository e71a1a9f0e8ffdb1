using MailCluster.Actors.Cluster.Wire;

namespace MailCluster.Cluster;

/// <summary>Why a link could not be established, for metrics and logs.</summary>
internal enum LinkFault
{
    /// <summary>Connection refused, no route, no such host, or no answer in time.</summary>
    Unreachable,

    /// <summary>The peer does not use the cluster protocol.</summary>
    NotANode,

    TlsFailed,

    CertificateMissing,

    CertificateExpired,

    CertificateUntrusted,

    Cluster,

    UnknownNode,

    Incarnation,

    Version,
}

internal static class LinkFaults
{
    public static string NameOf(LinkFault fault) => fault switch
    {
        LinkFault.Unreachable => "unreachable",
        LinkFault.NotANode => "not_a_node",
        LinkFault.TlsFailed => "tls_failed",
        LinkFault.CertificateMissing => "certificate_missing",
        LinkFault.CertificateExpired => "certificate_expired",
        LinkFault.CertificateUntrusted => "certificate_untrusted",
        LinkFault.Cluster => "cluster",
        LinkFault.UnknownNode => "unknown_node",
        LinkFault.Incarnation => "incarnation",
        _ => "version",
    };

    /// <summary>Describes the cause and the remedy.</summary>
    public static string TextOf(LinkFault fault) => fault switch
    {
        LinkFault.Unreachable =>
            "its address cannot be reached: check its Node.AdvertisedAddress, Cluster.Endpoint and the firewall; "
            + "Cluster.MutualTls has to be the same on all nodes",
        LinkFault.NotANode =>
            "it does not use the cluster protocol: Cluster.MutualTls has to be the same on all nodes, and no other "
            + "program should connect to this port",
        LinkFault.TlsFailed =>
            "the TLS handshake failed: see its log; Cluster.MutualTls has to be the same on all nodes",
        LinkFault.CertificateMissing =>
            "it presented no certificate: set its Cluster.CertificateFile and Cluster.KeyFile",
        LinkFault.CertificateExpired =>
            "its certificate has expired or is not valid yet: renew it, or correct the clock",
        LinkFault.CertificateUntrusted =>
            "its certificate was not issued by the CA in Cluster.CaFile: have it signed by that CA",
        LinkFault.Cluster => "it belongs to another cluster: check Store.ConnectionString of both nodes",
        LinkFault.UnknownNode => "it is not in the table of nodes: it has only just joined, or it is down",
        LinkFault.Incarnation => "it is in the table of nodes under another incarnation: it was restarted",
        _ => "the nodes have no protocol version in common: upgrade through the intermediate release",
    };

    public static LinkFault Of(IntroductionAnswer.Types.Verdict refusal) => refusal switch
    {
        IntroductionAnswer.Types.Verdict.OtherCluster => LinkFault.Cluster,
        IntroductionAnswer.Types.Verdict.UnknownNode => LinkFault.UnknownNode,
        IntroductionAnswer.Types.Verdict.OtherIncarnation => LinkFault.Incarnation,
        _ => LinkFault.Version,
    };

    /// <summary>
    /// True for faults that clear when both nodes next read the table, so they need no immediate warning.
    /// </summary>
    public static bool IsPassing(LinkFault fault) => fault is LinkFault.UnknownNode or LinkFault.Incarnation;
}

