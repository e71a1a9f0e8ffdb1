namespace MailCluster.Conformance;

/// <summary>A black-box test of one requirement.</summary>
/// <param name="IsSlow">True if the probe mostly waits. Such probes run concurrently, after all others.</param>
internal sealed record Probe(string Id, Func<Visit, Task<Finding>> Play, bool IsSlow = false);
