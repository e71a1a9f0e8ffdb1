namespace MailCluster.Actors.Shards;

/// <summary>The messages by which entities are stopped.</summary>
internal static class ShardProtocol
{
    /// <summary>Asks an entity to passivate, because it has been idle too long or there are too many.</summary>
    public sealed record MayEnd
    {
        public static readonly MayEnd Instance = new();
    }

    /// <summary>The counterpart of Akka's Passivate message for a <see cref="ShardActor"/>.</summary>
    public sealed record Passivate
    {
        public static readonly Passivate Instance = new();
    }

    /// <summary>
    /// The last message that a shard sends to an entity, after Passivate or in a hand-off. Unlike a PoisonPill, it
    /// lets a mailbox finish its commits first.
    /// </summary>
    public sealed record Stop
    {
        public static readonly Stop Instance = new();
    }
}
