namespace MailCluster.Shared;

/// <summary>
/// Identifies a tenant, that is, a customer of the hosting provider. Tenants cannot see each other's data (invariant
/// I9).
/// </summary>
public readonly record struct TenantId(long Value);

/// <summary>A mail domain of a tenant.</summary>
public readonly record struct DomainId(long Value);

/// <summary>
/// Identifies a user's account. An account owns exactly one mailbox, which has the same number. The upper 15 bits are
/// the cell, which selects the database and is 0 while there is only one. The lower 48 bits are the number in the cell.
/// </summary>
public readonly record struct AccountId(long Value)
{
    public MailboxId Mailbox => new(Value);
}

/// <summary>
/// Identifies an account's mailbox with all its folders. A mailbox belongs to one shard, and a single actor writes to
/// it (invariant I3).
/// </summary>
public readonly record struct MailboxId(long Value)
{
    public const int CellShift = 48;

    /// <summary>The number of shards in each cell.</summary>
    public const int Shards = 1 << ShardBits;

    private const int ShardBits = 10;

    public int Cell => (int)(Value >> CellShift);

    /// <summary>
    /// The mailbox's shard, from 0 to <see cref="Shards"/> - 1. The value is stored, so the formula must never change.
    /// It is a Fibonacci hash (the upper bits of the id times 2^64 / golden ratio), which spreads consecutive ids
    /// evenly.
    /// </summary>
    public int Shard => (int)(unchecked((ulong)Value * 0x9E3779B97F4A7C15) >> (64 - ShardBits));
}

/// <summary>Identifies a folder within a mailbox. Every mailbox has <see cref="Inbox"/> from its creation.</summary>
public readonly record struct FolderId(int Value)
{
    public static readonly FolderId Inbox = new(1);
}

/// <summary>
/// A 63-bit message number that strictly increases within a mailbox and is never reused. It serves as the POP3
/// unique-id (STANXPOP3-C0007, C0008). A new number is max(last + 1, microseconds since 2020-01-01), so even a mailbox
/// that was restored from a backup never repeats one.
/// </summary>
public readonly record struct MessageNumber(long Value) : IComparable<MessageNumber>
{
    /// <summary>
    /// The lowest number that is ever assigned, even if the clock is wrong; it corresponds to March 2023. This keeps
    /// our numbers from colliding with the small decimal unique-ids imported from other servers.
    /// </summary>
    public const long First = 100_000_000_000_000;

    private static readonly DateTimeOffset Epoch = new(2020, 1, 1, 0, 0, 0, TimeSpan.Zero);

    public static MessageNumber After(MessageNumber last, DateTimeOffset now) =>
        new(Math.Max(Math.Max(last.Value + 1, First), (now - Epoch).Ticks / TimeSpan.TicksPerMicrosecond));

    /// <summary>
    /// The approximate time at which the number was assigned, which is when the message entered its folder.
    /// </summary>
    public DateTimeOffset Given => Epoch.AddTicks(Math.Min(Value, 1L << 58) * TimeSpan.TicksPerMicrosecond);

    public int CompareTo(MessageNumber other) => Value.CompareTo(other.Value);
}

/// <summary>A 32-bit IMAP UID, strictly increasing within a folder (RFC 9051 §2.3.1.1).</summary>
public readonly record struct Uid(uint Value);

/// <summary>
/// A folder's UIDVALIDITY (RFC 9051 §2.3.1.1). It comes from a per-mailbox counter that survives the deletion of
/// folders.
/// </summary>
public readonly record struct UidValidity(uint Value);

/// <summary>A 63-bit modification sequence number, counted per mailbox (RFC 7162 §3.1.1).</summary>
public readonly record struct ModSeq(long Value);

/// <summary>Identifies the immutable content of a message, which is stored only once per cell (database).</summary>
public readonly record struct BodyId(long Value);

/// <summary>
/// Identifies one recipient's copy of a message that awaits local delivery. Ids increase with the time of acceptance.
/// </summary>
public readonly record struct SpoolId(long Value);

/// <summary>
/// The client address to which limits apply: one IPv4 address, or an IPv6 /64, which is a single subscriber's network
/// (RFC 6177 §2). An IPv4-mapped IPv6 address (RFC 4291 §2.5.5.2) counts as the IPv4 address.
/// </summary>
/// <param name="Value">For IPv4, the address in the low 32 bits. For IPv6, the upper 64 bits of the address.</param>
public readonly record struct SourceKey(bool IsIPv6, ulong Value)
{
    private static ReadOnlySpan<byte> Mapped => [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xFF, 0xFF];

    /// <param name="octets">The 4 or 16 bytes of an IP address, in network byte order.</param>
    public static SourceKey Of(ReadOnlySpan<byte> octets)
    {
        if (octets.Length == 16 && octets[..12].SequenceEqual(Mapped))
        {
            octets = octets[12..];
        }

        return octets.Length switch
        {
            4 => new(false, System.Buffers.Binary.BinaryPrimitives.ReadUInt32BigEndian(octets)),
            16 => new(true, System.Buffers.Binary.BinaryPrimitives.ReadUInt64BigEndian(octets)),
            _ => throw new ArgumentException("An IP address must be 4 or 16 bytes long.", nameof(octets)),
        };
    }
}
