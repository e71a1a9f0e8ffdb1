using System.Collections.Immutable;
using System.Globalization;
using System.Text.RegularExpressions;
using DnsClient;
using DnsClient.Protocol;

namespace MailCluster.Remote.Dns;

/// <summary>What an answer of a resolver says. Nothing in it is taken for granted.</summary>
internal static partial class DnsResponses
{
    /// <summary>Aliases followed. More is a fault or a trap: resolvers themselves give up at 8 to 16.</summary>
    private const int AliasesMax = 16;

    /// <summary>Records used of one answer; nobody needs as many.</summary>
    private const int RecordsMax = 256;

    /// <returns>
    /// Null: it says nothing of the question, so another server may know more. The lifetime is the server's, without
    /// bounds.
    /// </returns>
    public static DnsAnswer<T>? Read<T>(
        IDnsQueryResponse response, string name, QueryType type, Func<DnsResourceRecord, T> read)
    {
        var header = response.Header;
        var isNoSuchName = header.ResponseCode == DnsHeaderResponseCode.NotExistentDomain;
        if (response.Questions is not [var question] || question.QuestionType != type
            || OwnerOf(question.QueryName) != name
            || !(isNoSuchName || header.ResponseCode == DnsHeaderResponseCode.NoError))
        {
            return null;
        }

        if (!TryFollow(response.Answers, name, out var owner, out var lifetime))
        {
            // RFC 1034 §3.6.2: an error, which is no proof that the name does not exist.
            return new DnsAnswer<T>(DnsStatus.Unavailable, [], false, TimeSpan.Zero);
        }

        var canonical = owner == name ? null : owner;
        var records = response.Answers
            .Where(record => (int)record.RecordType == (int)type && OwnerOf(record.DomainName) == owner)
            .Take(RecordsMax)
            .ToArray();
        if (records.Length > 0 && !isNoSuchName)
        {
            return new DnsAnswer<T>(DnsStatus.Found, [.. records.Select(read)], header.IsAuthenticData,
                records.Select(LifetimeOf).Append(lifetime).Min())
            {
                Canonical = canonical,
            };
        }

        if (!isNoSuchName && !header.RecursionAvailable && !header.HasAuthorityAnswer)
        {
            // A referral: the server knows who knows, and does not ask.
            return null;
        }

        // RFC 2308 §5; without a SOA it must not be kept. With aliases the code is that of the last one (RFC 6604 §3).
        var denial = response.Authorities.OfType<SoaRecord>().FirstOrDefault();
        return new DnsAnswer<T>(isNoSuchName ? DnsStatus.NoSuchName : DnsStatus.NoRecords, [], header.IsAuthenticData,
            denial is null ? TimeSpan.Zero : Min(LifetimeOf(denial), TimeSpan.FromSeconds(denial.Minimum)))
        {
            Canonical = canonical,
        };
    }

    /// <summary>
    /// A name inside a record as it was on the wire. The library keeps two forms, of which one has Unicode instead of
    /// A-labels: of such a name that is <see cref="DnsString.Original"/>, of an owner's <see cref="DnsString.Value"/>.
    /// </summary>
    public static string TargetOf(DnsString name) => Plain(name.Value);

    /// <summary>The name of a question or the owner of a record, as it was on the wire.</summary>
    private static string OwnerOf(DnsString name) => name.Original.TrimEnd('.').ToLowerInvariant();

    /// <summary>The library escapes names inside records (RFC 1035 §5.1), but not the names of owners.</summary>
    private static string Plain(string name) => Escape().Replace(name, static escape =>
    {
        var text = escape.ValueSpan[1..];
        var character = text.Length == 1 ? text[0] : (char)int.Parse(text, CultureInfo.InvariantCulture);
        return character is >= ' ' and <= '~' and not '.' ? character.ToString() : escape.Value;
    }).TrimEnd('.').ToLowerInvariant();

    [GeneratedRegex(@"\\(?:[0-9]{3}|.)")]
    private static partial Regex Escape();

    /// <returns>False: the aliases make a loop, or are too many.</returns>
    private static bool TryFollow(
        IReadOnlyList<DnsResourceRecord> answers, string name, out string owner, out TimeSpan lifetime)
    {
        (owner, lifetime) = (name, TimeSpan.MaxValue);
        var aliases = answers.OfType<CNameRecord>().Take(RecordsMax).ToImmutableArray();
        for (var followed = 0; followed <= AliasesMax; followed++)
        {
            var at = owner;
            if (aliases.FirstOrDefault(alias => OwnerOf(alias.DomainName) == at) is not { } next)
            {
                return true;
            }

            owner = TargetOf(next.CanonicalName);
            lifetime = Min(lifetime, LifetimeOf(next));
        }

        return false;
    }

    /// <summary>RFC 2181 §8: with the highest bit set it is 0.</summary>
    private static TimeSpan LifetimeOf(DnsResourceRecord record) =>
        TimeSpan.FromSeconds(Math.Max(0, record.InitialTimeToLive));

    private static TimeSpan Min(TimeSpan a, TimeSpan b) => a < b ? a : b;
}
