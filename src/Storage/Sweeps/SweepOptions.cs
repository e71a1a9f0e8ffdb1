namespace MailCluster.Storage.Sweeps;

/// <summary>The options of either engine that say how often it is swept, and how long data is kept.</summary>
internal sealed record SweepOptions(
    TimeSpan Interval, TimeSpan RemovedFor, TimeSpan UnreferencedFor, TimeSpan StagedFor, TimeSpan ImportMarksFor);
