namespace MailCluster.Storage.Postgres;

/// <summary>
/// Thrown when nodes of an incompatible older version are running, or were killed so recently that their leases are
/// still valid.
/// </summary>
public sealed class OldNodesException(string message) : StoreOpenException(message);
