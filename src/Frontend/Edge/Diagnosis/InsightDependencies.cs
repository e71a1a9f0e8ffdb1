using MailCluster.Actors.Tracing;

namespace MailCluster.Frontend.Edge.Insight;

/// <summary>The services with which sessions report what they do.</summary>
internal sealed record InsightDependencies(CommandRecorder Commands, ProtocolLogs Logs, SessionIds Sessions);
