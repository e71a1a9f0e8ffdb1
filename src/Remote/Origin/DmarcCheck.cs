using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net.Sockets;
using MailCluster.Remote.Dns;

namespace MailCluster.Remote.Origin;

/// <summary>A domain that SPF (of MAIL FROM) or a DKIM signature (d=) stands for.</summary>
/// <param name="Code">Only a pass says who it was; a temporary error keeps a fail from being final.</param>
public readonly record struct AuthenticatedName(OriginMethod Method, OriginResult Code, string Domain);

/// <param name="AuthorDomain">Of From:, with A-labels.</param>
/// <param name="Request">What the domain asks for with this result: nothing unless it is a fail.</param>
public sealed record DmarcVerdict(OriginResult Code, string Reason, string AuthorDomain, DmarcRequest Request);

/// <summary>
/// DMARC as RFC 9989 has it: policies and organizational domains by a walk up the tree of DNS, without a list of public
/// suffixes. Of one message: what DNS said is remembered.
/// </summary>
public sealed class DmarcCheck(IDnsLookup dns)
{
    /// <summary>§4.10: a name of more than eight labels is asked for, and then its last seven.</summary>
    private const int LabelsMax = 8;

    private readonly ConcurrentDictionary<string, Task<DnsAnswer<string>>> _answers = [];

    /// <summary>Asks for the policy of a domain before it is known who the message is from.</summary>
    public async Task PrepareAsync(string authorDomain, CancellationToken cancellationToken)
    {
        if (QueryName.From(authorDomain) is { } domain)
        {
            await WalkAsync(domain, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <param name="names">At most one walk for each that could be of the same organization.</param>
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

        var isOpen = false;
        foreach (var name in names.Where(x => x.Code is OriginResult.Pass or OriginResult.TempError))
        {
            var isStrict = name.Method == OriginMethod.Spf ? policy.Record.IsSpfStrict : policy.Record.IsDkimStrict;
            var isAligned = await IsAlignedAsync(author, walk, name.Domain, isStrict, cancellationToken)
                .ConfigureAwait(false);
            if (isAligned == true && name.Code == OriginResult.Pass)
            {
                return new(OriginResult.Pass, "", author, DmarcRequest.Nothing);
            }

            isOpen |= isAligned != false;
        }

        // §5.3.6: a fail is final only when every question was answered. Names of others do not count, or a stranger
        // could be excused by a name server that is silent.
        if (isOpen)
        {
            return new(
                OriginResult.TempError, "a DNS lookup for the From domain failed", author, DmarcRequest.Nothing);
        }

        var isOwn = policy.Domain == author;
        var exists = isOwn || policy.Record.Missing is null
            || await ExistsAsync(author, cancellationToken).ConfigureAwait(false);
        return new(OriginResult.Fail, "policy of " + policy.Domain, author, policy.Record.For(isOwn, exists));
    }

    /// <returns>Null: DNS did not say, so that it is neither a pass nor a fail (§5.3.6).</returns>
    private async ValueTask<bool?> IsAlignedAsync(
        string author, Walk walk, string domain, bool isStrict, CancellationToken cancellationToken)
    {
        var name = QueryName.From(domain);
        if (name is null || name == author)
        {
            return name is not null;
        }

        // An organization has the names at and below its domain, so others need no walk.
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

            // Of a top-level domain only psd=y would matter, and some of their servers refuse such names.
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

    /// <summary>Two names without them in common have no organization in common, whatever DNS did not say.</summary>
    private static string LastLabels(string domain) =>
        domain[(domain.LastIndexOf('.', Math.Max(0, domain.LastIndexOf('.') - 1)) + 1)..];

    /// <summary>Where a policy is looked for (§4.10): the domain first, its top-level domain last.</summary>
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
    /// §3.2.13: any record makes it exist, so every type is as good to ask for. Without an answer it is taken to exist.
    /// </summary>
    private async ValueTask<bool> ExistsAsync(string domain, CancellationToken cancellationToken)
    {
        var answer = await dns.AddressesAsync(domain, AddressFamily.InterNetwork, cancellationToken)
            .ConfigureAwait(false);
        return answer.Status != DnsStatus.NoSuchName;
    }

    /// <param name="found">Records from the longest name to the shortest.</param>
    /// <param name="isIncomplete">DNS did not say whether a name has a record.</param>
    private sealed class Walk(string start, List<(string Domain, DmarcRecord Record)> found, bool isIncomplete)
    {
        public bool IsIncomplete => isIncomplete;

        /// <summary>A name that did not answer may have the policy that goes before those found.</summary>
        public bool IsPolicyOpen => isIncomplete && !found.Exists(x => x.Domain == start);

        /// <summary>§4.10.2: at psd=n, below psd=y, else where the shortest name has a record.</summary>
        public string Organization { get; } = found.Count == 0 ? start
            : found[^1].Record.Suffix == PublicSuffix.Yes && found[^1].Domain != start ? Below(found[^1].Domain, start)
            : found[^1].Domain;

        /// <summary>§4.10.1: of the domain itself, of its organization, of the public suffix.</summary>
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
