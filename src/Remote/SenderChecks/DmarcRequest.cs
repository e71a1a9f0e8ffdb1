namespace MailCluster.Remote.Origin;

/// <summary>The action that a domain requests for failing mail (RFC 9989 §4.7), from mildest to strictest.</summary>
public enum DmarcRequest
{
    Nothing,
    Quarantine,
    Reject,
}
