namespace MailCluster.Storage.History;

/// <summary>The last commit that a node knows to be durable.</summary>
/// <param name="History">The id of the store history that the position belongs to: 32 hexadecimal digits.</param>
/// <param name="Node">The node's name.</param>
/// <param name="NodeId">The node's id in the node table, or 0 on a single node.</param>
/// <param name="Position">
/// The sum of the node's commit tokens. It increases with every commit and never decreases.
/// </param>
/// <param name="At">When the position was saved. Used only in messages.</param>
public sealed record StorePosition(string History, string Node, int NodeId, long Position, DateTimeOffset At);
