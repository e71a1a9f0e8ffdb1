using System.Collections.Immutable;
using System.Globalization;
using System.Text.RegularExpressions;
using DnsClient;
using DnsClient.Protocol;

namespace MailCluster.Remote.Dns;

/// <summary>Validates and interprets a resolver's response, which is untrusted input.</summary>
internal static partial class DnsResponses
{
    /// <summary>The longest CNAME chain that is followed. Resolvers themselves give up at 8 to 16.</summary>
    private const int AliasesMax = 16;

    /// <summary>The maximum number of records that are used from one response.</summary>
    private const int RecordsMax = 256;

    /// <returns>
    /// Null if the response does not answer the question, so that the next server is tried. The lifetime is the
    /// server's TTL, before any limits are applied.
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
            // A CNAME loop is an error and does not prove that the name does not exist (RFC 1034 §3.6.2).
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

        var denial = response.Authorities.OfType<SoaRecord>().FirstOrDefault();
        if (!isNoSuchName && denial is null && !header.RecursionAvailable && !header.HasAuthorityAnswer)
        {
            // This is a referral from a server that does not recurse. A referral has no SOA (RFC 2308 §2.2).
            return null;
        }

        // A negative answer without a SOA has no TTL (RFC 2308 §5). After a CNAME chain, the response code applies to
        // the last name (RFC 6604 §3).
        return new DnsAnswer<T>(isNoSuchName ? DnsStatus.NoSuchName : DnsStatus.NoRecords, [], header.IsAuthenticData,
            denial is null ? TimeSpan.Zero : Min(LifetimeOf(denial), TimeSpan.FromSeconds(denial.Minimum)))
        {
            Canonical = canonical,
        };
    }

    /// <summary>
    /// Returns a name in a record's data in its wire form, with A-labels. The library keeps two forms, one of them in
    /// Unicode. The Unicode form is <see cref="DnsString.Original"/> for names in record data, but
    /// <see cref="DnsString.Value"/> for owner names.
    /// </summary>
    public static string TargetOf(DnsString name) => Plain(name.Value);

    /// <summary>Returns a query name or a record's owner name in its wire form.</summary>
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

    /// <returns>False if the CNAME chain loops or is too long.</returns>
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

    /// <summary>A TTL with the highest bit set counts as 0 (RFC 2181 §8).</summary>
    private static TimeSpan LifetimeOf(DnsResourceRecord record) =>
        TimeSpan.FromSeconds(Math.Max(0, record.InitialTimeToLive));

    private static TimeSpan Min(TimeSpan a, TimeSpan b) => a < b ? a : b;
}
