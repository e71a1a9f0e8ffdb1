using System.Globalization;
using Akka.Actor;
using MailCluster.Actors.Diagnosis.Timing;
using MailCluster.Actors.Limits;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Shards;

internal enum EntityKind
{
    Mailbox,

    /// <summary>The entity that counts the limits of one <see cref="LimitKey"/>, such as a client address.</summary>
    Source,

    /// <summary>The one entity of each shard group that handles its spool and its outbound domains.</summary>
    Shard,
}

/// <summary>
/// The id of an entity, and the shard that it belongs to. A mailbox's id is its number ("4711"), a source's is its kind
/// and value ("ipv4-c0000201"), and a shard group's own entity is "shard-17". The ids are part of the wire format.
/// </summary>
internal readonly record struct EntityAddress(string Id, ShardId Shard)
{
    private const string ShardPrefix = "shard-";

    public static EntityAddress Of(MailboxId mailbox) =>
        new(mailbox.Value.ToString(CultureInfo.InvariantCulture), ShardId.Of(mailbox));

    public static EntityAddress Of(LimitKey source) => new(source.ToEntityId(), source.Shard);

    public static EntityAddress Of(ShardId shard) =>
        new(ShardPrefix + ShardGroup.Of(shard).Number.ToString(CultureInfo.InvariantCulture), shard);

    public static EntityKind KindOf(string id)
    {
        if (char.IsAsciiDigit(id[0]))
        {
            return EntityKind.Mailbox;
        }

        return id.StartsWith(ShardPrefix, StringComparison.Ordinal) ? EntityKind.Shard : EntityKind.Source;
    }

    public static MailboxId MailboxOf(string id) =>
        new(long.Parse(id, NumberStyles.None, CultureInfo.InvariantCulture));

    public static ShardGroup GroupOf(string id) => KindOf(id) switch
    {
        EntityKind.Mailbox => ShardGroup.Of(ShardId.Of(MailboxOf(id))),
        EntityKind.Source => ShardGroup.Of(LimitKey.OfEntityId(id).Shard),

        // The id of a shard group's own entity ends in the number of the group.
        _ => new(int.Parse(id.AsSpan(ShardPrefix.Length), CultureInfo.InvariantCulture)),
    };

    /// <summary>Returns what a request waits for. A mailbox holds a request only while it loads or commits.</summary>
    /// <param name="isLocal">True if this node owns the entity.</param>
    public WaitKind KindOfWait(bool isLocal)
    {
        if (KindOf(Id) == EntityKind.Source)
        {
            return WaitKind.Limits;
        }

        return isLocal ? WaitKind.Database : WaitKind.Owner;
    }

    /// <summary>Returns whether this version knows the entity, and would place it in the same shard.</summary>
    public bool IsKnown()
    {
        if (Id.Length == 0)
        {
            return false;
        }

        // Each case builds the address again, as this version would, and compares it with this one.
        switch (KindOf(Id))
        {
            case EntityKind.Mailbox:
                var isNumber = long.TryParse(Id, NumberStyles.None, CultureInfo.InvariantCulture, out var mailbox);
                return isNumber && this == Of(new MailboxId(mailbox));
            case EntityKind.Source:
                return LimitKey.FindByEntityId(Id) is { } source && this == Of(source);
            default:
                return this == Of(Shard);
        }
    }

    /// <summary>Returns the id of a running entity. Its parent has escaped the id to make the actor's name.</summary>
    public static string IdOf(IActorRef entity) => Uri.UnescapeDataString(entity.Path.Name);
}
