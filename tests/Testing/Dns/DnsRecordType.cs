namespace MailCluster.Testing.Dns;

/// <summary>The numbers of the record types that a <see cref="LoopbackDns"/> supports.</summary>
public enum DnsRecordType
{
    A = 1,
    Cname = 5,
    Soa = 6,
    /// <summary>A PTR record.</summary>
    ReverseName = 12,
    Mx = 15,
    Txt = 16,
    Aaaa = 28,
    Srv = 33,
    Opt = 41,
    Tlsa = 52,
}
