using System.Globalization;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using Kind = MailCluster.Actors.Cluster.Wire.LimitSubject.Types.Kind;

namespace MailCluster.Actors.Limits;

/// <summary>
/// The key that a limit is counted under: an address block, a user, a login name, a listener, or a tenant on a
/// listener.
/// </summary>
internal readonly record struct LimitKey
{
    /// <summary>The start of an entity id, by the number of the kind.</summary>
    private static readonly string[] Prefixes = ["", "ipv4", "ipv6", "user", "name", "listener"];

    private readonly Kind _kind;
    private readonly ulong _value;
    private readonly string? _binding;

    private LimitKey(Kind kind, ulong value, string? binding) => (_kind, _value, _binding) = (kind, value, binding);

    public bool IsSource => _kind is Kind.Ipv4 or Kind.Ipv6;

    /// <summary>
    /// The shard that counts this key; the same in every process and version. This hash needs no secret: a client that
    /// picks its addresses can pick the node that counts them, but adds no more load than many clients would.
    /// </summary>
    public ShardId Shard
    {
        get
        {
            var value = _value;
            foreach (var letter in _binding ?? "")
            {
                // FNV-1a over the UTF-16 units of a setting's name.
                value = (value ^ letter) * 1099511628211;
            }

            return new(0, (int)(Mixed(value + ((ulong)_kind * 0x9E3779B97F4A7C15)) % MailboxId.Shards));
        }
    }

    public static LimitKey Of(SourceKey source) => new(source.IsIPv6 ? Kind.Ipv6 : Kind.Ipv4, source.Value, null);

    public static LimitKey Of(AccountId user) => new(Kind.User, (ulong)user.Value, null);

    public static LimitKey Of(LogonName name) => new(Kind.Name, name.Value, null);

    public static LimitKey Of(string binding, RateKey rate)
    {
        if (rate.Source is { } source)
        {
            return Of(source);
        }

        return rate.User is { } user ? Of(user) : new(Kind.Binding, (ulong)(rate.Tenant?.Value ?? 0), binding);
    }

    /// <summary>Converts from the wire format. Returns null for a kind that this version does not know.</summary>
    public static LimitKey? Of(LimitSubject? subject) =>
        subject is { Kind: > Kind.Unknown and <= Kind.Binding }
            ? new(subject.Kind, subject.Value, subject.Kind == Kind.Binding ? subject.Binding : null)
            : null;

    /// <summary>Parses the result of <see cref="ToEntityId"/>.</summary>
    public static LimitKey OfEntityId(string id) =>
        FindByEntityId(id) ?? throw new FormatException($"\"{id}\" is not the id of a source.");

    /// <summary>Like <see cref="OfEntityId"/>, but returns null for an id that this version does not know.</summary>
    public static LimitKey? FindByEntityId(string id)
    {
        var parts = id.Split('-', 3);
        var kind = Array.IndexOf(Prefixes, parts[0]);
        return kind > 0 && parts.Length > 1
            && ulong.TryParse(parts[1], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var value)
            ? new LimitKey((Kind)kind, value, parts.Length > 2 ? parts[2] : null)
            : null;
    }

    /// <summary>Returns the id of the key's entity, such as "ipv4-c0000201" or "listener-0-gateway".</summary>
    public string ToEntityId() => string.Create(
        CultureInfo.InvariantCulture, $"{Prefixes[(int)_kind]}-{_value:x}{(_binding is null ? "" : "-")}{_binding}");

    public LimitSubject ToWire() => new() { Kind = _kind, Value = _value, Binding = _binding ?? "" };

    /// <summary>Returns the client address, or null if this key is of another kind.</summary>
    public SourceKey? ToSource() => IsSource ? new SourceKey(_kind == Kind.Ipv6, _value) : null;

    /// <summary>Formats the key for logs.</summary>
    public override string ToString() => _kind == Kind.Binding ? $"{_kind} {_binding}" : $"{_kind} {_value:x}";

    /// <summary>The finalizer of SplitMix64.</summary>
    private static ulong Mixed(ulong value)
    {
        value = (value ^ (value >> 30)) * 0xBF58476D1CE4E5B9;
        value = (value ^ (value >> 27)) * 0x94D049BB133111EB;
        return value ^ (value >> 31);
    }

    /// <summary>
    /// Hashes keys with a secret (<see cref="SourceLimitOptions.HashSecret"/>). Without it, a client with many IPv6
    /// blocks could pick addresses that collide in a hash table.
    /// </summary>
    public sealed class Comparer(ulong secret) : IEqualityComparer<LimitKey>
    {
        public bool Equals(LimitKey x, LimitKey y) =>
            x._kind == y._kind && x._value == y._value && x._binding == y._binding;

        public int GetHashCode(LimitKey key)
        {
            // The SplitMix64 finalizer, mixed with the secret. There are few listeners, so they may collide.
            var mixed = key._value ^ secret;
            mixed = (mixed ^ (mixed >> 30)) * 0xBF58476D1CE4E5B9;
            mixed = (mixed ^ (mixed >> 27) ^ secret ^ (ulong)key._kind) * 0x94D049BB133111EB;
            return (int)(mixed ^ (mixed >> 31));
        }
    }
}
