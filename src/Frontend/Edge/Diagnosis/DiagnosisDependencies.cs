using MailCluster.Actors.Diagnosis;
using MailCluster.Actors.Fairness;

namespace MailCluster.Frontend.Edge.Diagnosis;

/// <summary>The services with which sessions report what they do.</summary>
internal sealed record DiagnosisDependencies(
    CommandRecorder Commands, ProtocolLogs Logs, SessionIds Sessions, WorkScheduler Scheduler);
