using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net.Sockets;
using MailCluster.Remote.Dns;
using MailCluster.Remote.SenderChecks;

namespace MailCluster.Remote.Origin;

/// <summary>The domain of an SPF check (from MAIL FROM) or a DKIM signature (d=), with its result.</summary>
/// <param name="Code">Only Pass authenticates the domain. TempError prevents a final DMARC failure.</param>
public readonly record struct AuthenticatedName(OriginMethod Method, OriginResult Code, string Domain);

/// <param name="AuthorDomain">The From domain, with A-labels.</param>
/// <param name="Request">The action that the domain's policy requests. Nothing unless the result is Fail.</param>
public sealed record DmarcVerdict(OriginResult Code, string Reason, string AuthorDomain, DmarcRequest Request)
{
    /// <summary>Set for a pass or a failure under a policy that asks for aggregate reports.</summary>
    internal ReportedPolicy? Reported { get; init; }
}

/// <summary>
/// Evaluates DMARC (RFC 9989). Policies and organizational domains are found by a DNS tree walk, without a public
/// suffix list. An instance serves one message and caches its DNS answers.
/// </summary>
public sealed class DmarcCheck(IDnsLookup dns)
{
    /// <summary>
    /// For a name of more than eight labels, the walk skips from the full name to its last seven (§4.10).
    /// </summary>
    private const int LabelsMax = 8;

    private readonly ConcurrentDictionary<string, Task<DnsAnswer<string>>> _answers = [];

    /// <summary>Prefetches the domain's policy while SPF and DKIM are still being checked.</summary>
    public async Task PrepareAsync(string authorDomain, CancellationToken cancellationToken)
    {
        if (QueryName.From(authorDomain) is { } domain)
        {
            await WalkAsync(domain, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <param name="names">
    /// The SPF and DKIM results. Each domain that might be aligned costs at most one tree walk.
    /// </param>
    public async ValueTask<DmarcVerdict> CheckAsync(
        string authorDomain, ImmutableArray<AuthenticatedName> names, CancellationToken cancellationToken)
    {
        if (QueryName.From(authorDomain) is not { } author)
        {
            return new(OriginResult.PermError, "no author domain", authorDomain, DmarcRequest.Nothing);
        }

        var walk = await WalkAsync(author, cancellationToken).ConfigureAwait(false);
        if (walk.IsPolicyOpen)
        {
            return new(OriginResult.TempError, "policy lookup failed", author, DmarcRequest.Nothing);
        }

        if (walk.Policy is not { } policy)
        {
            return new(OriginResult.None, "no policy", author, DmarcRequest.Nothing);
        }

        if (policy.Record.IsVoid)
        {
            return new(
                OriginResult.PermError, "policy of " + policy.Domain + " is malformed", author, DmarcRequest.Nothing);
        }

        var reported = policy.Record.Addresses.Length > 0
            ? new ReportedPolicy(policy.Domain, walk.Organization, policy.Record) : null;
        var isOpen = false;
        foreach (var name in names.Where(x => x.Code is OriginResult.Pass or OriginResult.TempError))
        {
            var isStrict = name.Method == OriginMethod.Spf ? policy.Record.IsSpfStrict : policy.Record.IsDkimStrict;
            var isAligned = await IsAlignedAsync(author, walk, name.Domain, isStrict, cancellationToken)
                .ConfigureAwait(false);
            if (isAligned == true && name.Code == OriginResult.Pass)
            {
                return new(OriginResult.Pass, "", author, DmarcRequest.Nothing) { Reported = reported };
            }

            isOpen |= isAligned != false;
        }

        // A failure is final only if every lookup was answered (§5.3.6). Errors for unaligned domains do not count, or
        // a forger could avoid the failure by using an unresponsive name server.
        if (isOpen)
        {
            return new(
                OriginResult.TempError, "a DNS lookup for the From domain failed", author, DmarcRequest.Nothing);
        }

        var isOwn = policy.Domain == author;
        var exists = isOwn || policy.Record.Missing is null
            || await ExistsAsync(author, cancellationToken).ConfigureAwait(false);
        return new(OriginResult.Fail, "policy of " + policy.Domain, author, policy.Record.For(isOwn, exists))
        {
            Reported = reported,
        };
    }

    /// <summary>Returns whether two names have the same organizational domain, or null after a DNS error.</summary>
    internal async ValueTask<bool?> SharesOrganizationAsync(
        string one, string other, CancellationToken cancellationToken) =>
        await IsAlignedAsync(
            one, await WalkAsync(one, cancellationToken).ConfigureAwait(false), other, isStrict: false,
            cancellationToken).ConfigureAwait(false);

    /// <returns>
    /// Null if a DNS error leaves the alignment unknown, which is neither a pass nor a fail (§5.3.6).
    /// </returns>
    private async ValueTask<bool?> IsAlignedAsync(
        string author, Walk walk, string domain, bool isStrict, CancellationToken cancellationToken)
    {
        var name = QueryName.From(domain);
        if (name is null || name == author)
        {
            return name is not null;
        }

        // A name outside the organizational domain cannot be aligned, so it needs no tree walk.
        if (isStrict || !QueryName.IsAtOrBelow(name, walk.Organization))
        {
            return !isStrict && walk.IsIncomplete && LastLabels(author) == LastLabels(name) ? null : false;
        }

        var other = await WalkAsync(name, cancellationToken).ConfigureAwait(false);
        return other.IsIncomplete || walk.IsIncomplete ? null : other.Organization == walk.Organization;
    }

    private async Task<Walk> WalkAsync(string domain, CancellationToken cancellationToken)
    {
        var found = new List<(string Domain, DmarcRecord Record)>();
        var isIncomplete = false;
        foreach (var name in Steps(domain))
        {
            var answer = await AskAsync(name, cancellationToken).ConfigureAwait(false);

            // Ignore errors for a top-level domain: only psd=y matters there, and some TLD servers refuse the query.
            isIncomplete |= answer.Status == DnsStatus.Unavailable && (name == domain || name.Contains('.'));
            if (answer.Status == DnsStatus.Found && DmarcRecord.Single(answer.Records) is { } record)
            {
                found.Add((name, record));
                if (record.Suffix != PublicSuffix.Unsaid)
                {
                    break;
                }
            }
        }

        return new(domain, found, isIncomplete);
    }

    /// <summary>Returns the last two labels. Names that differ in them cannot share an organizational domain.</summary>
    private static string LastLabels(string domain) =>
        domain[(domain.LastIndexOf('.', Math.Max(0, domain.LastIndexOf('.') - 1)) + 1)..];

    /// <summary>Lists the names to search for a policy, from the domain up to its top-level domain (§4.10).</summary>
    internal static IEnumerable<string> Steps(string domain)
    {
        yield return domain;
        var labels = domain.Split('.');
        for (var left = Math.Min(labels.Length, LabelsMax) - 1; left > 0; left--)
        {
            yield return string.Join('.', labels[^left..]);
        }
    }

    private Task<DnsAnswer<string>> AskAsync(string domain, CancellationToken cancellationToken) =>
        _answers.GetOrAdd(domain, x => $"_dmarc.{x}" is { Length: <= QueryName.CharactersMax } name
            ? dns.TextsAsync(name, cancellationToken).AsTask()
            : Task.FromResult(new DnsAnswer<string>(DnsStatus.NoSuchName, [], false, default)));

    /// <summary>
    /// A domain exists if it has any record, so the query type does not matter (§3.2.13). If the lookup fails, the
    /// domain is assumed to exist.
    /// </summary>
    private async ValueTask<bool> ExistsAsync(string domain, CancellationToken cancellationToken)
    {
        var answer = await dns.AddressesAsync(domain, AddressFamily.InterNetwork, cancellationToken)
            .ConfigureAwait(false);
        return answer.Status != DnsStatus.NoSuchName;
    }

    /// <param name="found">Records from the longest name to the shortest.</param>
    /// <param name="isIncomplete">At least one lookup of the walk failed.</param>
    private sealed class Walk(string start, List<(string Domain, DmarcRecord Record)> found, bool isIncomplete)
    {
        public bool IsIncomplete => isIncomplete;

        /// <summary>The policy is unknown, because a failed lookup may hide one that takes precedence.</summary>
        public bool IsPolicyOpen => isIncomplete && !found.Exists(x => x.Domain == start);

        /// <summary>
        /// The organizational domain (§4.10.2): the name with psd=n, the name one label below psd=y, or else the
        /// shortest name that has a record.
        /// </summary>
        public string Organization { get; } = found.Count == 0 ? start
            : found[^1].Record.Suffix == PublicSuffix.Yes && found[^1].Domain != start ? Below(found[^1].Domain, start)
            : found[^1].Domain;

        /// <summary>
        /// The policy of the domain itself, else of its organizational domain, else of its public suffix (§4.10.1).
        /// </summary>
        public (string Domain, DmarcRecord Record)? Policy
        {
            get
            {
                foreach (var domain in new[] { start, Organization })
                {
                    if (found.Exists(x => x.Domain == domain))
                    {
                        return found.Find(x => x.Domain == domain);
                    }
                }

                return found.Count == 0 ? null : found[^1];
            }
        }

        private static string Below(string suffix, string domain)
        {
            var dot = domain.LastIndexOf('.', domain.Length - suffix.Length - 2);
            return domain[(dot + 1)..];
        }
    }
}
