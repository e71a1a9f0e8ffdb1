namespace MailCluster.Actors.Cluster;

/// <summary>
/// Thrown when another running node has the same name. <see cref="Exception.Message"/> identifies that node.
/// </summary>
public sealed class NodeNameTakenException(string message) : Exception(message);
