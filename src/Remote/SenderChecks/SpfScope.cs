namespace MailCluster.Remote.SenderChecks;

/// <summary>Selects which kind of record is evaluated.</summary>
internal enum SpfScope
{
    /// <summary>"v=spf1" (RFC 7208 §4.5).</summary>
    Spf,

    /// <summary>
    /// "spf2.0" records with the scope "pra", or "v=spf1" if there is no "spf2.0" (RFC 4406 §3.4, §4.4).
    /// </summary>
    ResponsibleAddress,
}
