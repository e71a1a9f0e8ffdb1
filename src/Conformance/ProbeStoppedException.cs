namespace MailCluster.Conformance;

/// <summary>Ends a probe that cannot continue, and carries the result to report.</summary>
internal sealed class ProbeStoppedException(Finding finding) : Exception(finding.Seen)
{
    public Finding Finding { get; } = finding;
}
