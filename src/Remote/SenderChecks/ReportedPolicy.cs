namespace MailCluster.Remote.SenderChecks;

/// <summary>The domain that has published a DMARC record, and what is needed to judge alignment with it.</summary>
internal sealed record ReportedPolicy(string Domain, string Organization, DmarcRecord Record);
