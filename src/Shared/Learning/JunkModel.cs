using System.Buffers.Binary;
using System.Runtime.InteropServices;

namespace MailCluster.Shared.Learning;

/// <summary>The recipients for whom something that was learned counts: one user, one tenant, or everybody.</summary>
/// <param name="Value">The id of the mailbox, the negated id of the tenant, or 0.</param>
internal readonly record struct Audience(long Value)
{
    public static Audience Everybody => default;

    public static Audience Of(MailboxId user) => new(user.Value);

    public static Audience Of(TenantId tenant) => new(-tenant.Value);

    public bool Includes(JunkReader reader) => Value == 0 || this == Of(reader.User) || this == Of(reader.Tenant);
}

/// <summary>A user with the tenant, or what several users have in common. Either can be 0.</summary>
internal readonly record struct JunkReader(TenantId Tenant, MailboxId User)
{
    public JunkReader And(JunkReader other) =>
        new(Tenant == other.Tenant ? Tenant : default, User == other.User ? User : default);

    public Audience Audience => User != default ? Audience.Of(User) : Audience.Of(Tenant);
}

/// <summary>A logistic regression on hashed features, which <see cref="JunkTraining"/> creates (decision 83).</summary>
internal sealed class JunkModel(Audience audience, Dictionary<uint, (float Weight, Audience Audience)> weights)
{
    private const int EntryBytes = sizeof(uint) + sizeof(float) + sizeof(long);

    /// <summary>The recipients whose mail the model judges.</summary>
    public Audience Audience => audience;

    public JunkContext Context { get; private init; } = JunkContext.Empty;

    /// <returns>Null for the empty form, which stands for a model that has not learned enough.</returns>
    public static JunkModel? Read(ReadOnlySpan<byte> bytes)
    {
        if (bytes.IsEmpty)
        {
            return null;
        }

        var entries = new Dictionary<uint, (float, Audience)>(bytes.Length / EntryBytes);
        for (var rest = bytes[sizeof(long)..]; !rest.IsEmpty; rest = rest[EntryBytes..])
        {
            entries[BinaryPrimitives.ReadUInt32LittleEndian(rest)] = (
                BinaryPrimitives.ReadSingleLittleEndian(rest[4..]),
                new(BinaryPrimitives.ReadInt64LittleEndian(rest[8..])));
        }

        return new(new(BinaryPrimitives.ReadInt64LittleEndian(bytes)), entries);
    }

    /// <summary>Divides by the length of the feature vector, so that a long message does not count for more.</summary>
    public static double ScaleOf(int features) => 1 / Math.Sqrt(Math.Max(features, 1));

    public static double Probability(double sum) => 1 / (1 + Math.Exp(-sum));

    /// <returns>0 for wanted mail, up to 100 for junk.</returns>
    public static int ScoreOf(double logOdds) => (int)Math.Round(100 * Probability(logOdds));

    public JunkModel With(JunkContext context) => new(audience, weights) { Context = context };

    /// <summary>Writes the weights, without the context.</summary>
    public byte[] Write()
    {
        var bytes = new byte[sizeof(long) + (weights.Count * EntryBytes)];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, audience.Value);
        var rest = bytes.AsSpan(sizeof(long));
        foreach (var (feature, entry) in weights)
        {
            BinaryPrimitives.WriteUInt32LittleEndian(rest, feature);
            BinaryPrimitives.WriteSingleLittleEndian(rest[4..], entry.Weight);
            BinaryPrimitives.WriteInt64LittleEndian(rest[8..], entry.Audience.Value);
            rest = rest[EntryBytes..];
        }

        return bytes;
    }

    /// <summary>Scores by the weights alone. A message without any known feature gets 50.</summary>
    public int Score(ReadOnlySpan<uint> features, JunkReader reader) => ScoreOf(LogOddsOf(features)(reader));

    /// <summary>Reads the weights once, however many recipients the message has.</summary>
    public Func<JunkReader, double> LogOddsOf(ReadOnlySpan<uint> features)
    {
        var (sums, scale) = (new Dictionary<long, double>(), ScaleOf(features.Length));
        foreach (var feature in features)
        {
            if (weights.TryGetValue(feature, out var entry))
            {
                CollectionsMarshal.GetValueRefOrAddDefault(sums, entry.Audience.Value, out _) += entry.Weight;
            }
        }

        return reader => scale * sums.Sum(sum => new Audience(sum.Key).Includes(reader) ? sum.Value : 0);
    }
}
