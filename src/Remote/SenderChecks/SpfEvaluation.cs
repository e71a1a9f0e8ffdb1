using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using System.Text;
using MailCluster.Remote.Dns;
using MailCluster.Remote.Origin;

namespace MailCluster.Remote.SenderChecks;

/// <param name="Explanation">The exp= domain-spec of the record that determined the result.</param>
/// <param name="Domain">The domain of that record.</param>
internal readonly record struct SpfOutcome(
    OriginResult Code, string Reason, string? Explanation = null, string Domain = "");

/// <summary>One SPF evaluation. Its lookup limits are shared by all included records (RFC 7208 §4.6.4).</summary>
internal sealed class SpfEvaluation(
    IDnsLookup dns, SpfQuestion question, SpfScope scope, DateTimeOffset now, CancellationToken cancellationToken)
{
    /// <summary>The limit for terms that query DNS: include, a, mx, ptr, exists, redirect and the p macro.</summary>
    private const int LookupsMax = 10;

    /// <summary>
    /// The limit for void lookups. It counts terms and not queries: an mx term with three hosts that lack an IPv6
    /// address counts once.
    /// </summary>
    private const int VoidLookupsMax = 2;

    /// <summary>The limit for the hosts of one mx term, and for the PTR names of one address (§4.6.4).</summary>
    private const int HostsMax = 10;

    private static readonly SpfOutcome NoMatch = new(OriginResult.None, "");
    private static readonly SpfOutcome Match = new(OriginResult.Pass, "");
    private static readonly SpfOutcome TooManyLookups =
        new(OriginResult.PermError, "more than 10 DNS lookups");

    private static readonly SpfOutcome TooManyVoidLookups =
        new(OriginResult.PermError, "more than 2 void DNS lookups");

    private int _lookups;
    private int _voidLookups;
    private ImmutableArray<string>? _validatedNames;

    private AddressFamily Family => question.Client.AddressFamily;

    /// <summary>The error if a lookup limit has been exceeded; otherwise null.</summary>
    private SpfOutcome? Excess => _lookups > LookupsMax ? TooManyLookups
        : _voidLookups > VoidLookupsMax ? TooManyVoidLookups : null;

    public ValueTask<SpfOutcome> CheckHostAsync(string domain) => CheckNameAsync(QueryName.From(domain));

    private async ValueTask<SpfOutcome> CheckNameAsync(string? name)
    {
        if (name is null || !name.Contains('.'))
        {
            return new(OriginResult.None, "no domain name");
        }

        var (record, outcome) = await ReadRecordAsync(name).ConfigureAwait(false);
        if (record is null)
        {
            return outcome;
        }

        foreach (var directive in record.Directives)
        {
            var match = await MatchAsync(directive, name).ConfigureAwait(false);
            if (match.Code == OriginResult.Pass)
            {
                return new(directive.Qualifier, directive.Text, record.Explanation, name);
            }

            if (match.Code != OriginResult.None)
            {
                return match;
            }
        }

        return record.Redirect is null
            ? new(OriginResult.Neutral, "no term matches")
            : await RedirectAsync(record.Redirect, name).ConfigureAwait(false);
    }

    /// <summary>
    /// Returns the explanation text, or null on any error (§6.2). The text goes into an SMTP reply, so it must be one
    /// line of US-ASCII, whatever the record and the sender contain.
    /// </summary>
    public async ValueTask<string?> ExplainAsync(SpfOutcome outcome)
    {
        if (outcome.Explanation is null
            || await TargetAsync(outcome.Explanation, outcome.Domain).ConfigureAwait(false) is not { } target)
        {
            return null;
        }

        var answer = await dns.TextsAsync(target, cancellationToken).ConfigureAwait(false);
        if (answer.Status != DnsStatus.Found || answer.Records.Length != 1)
        {
            return null;
        }

        var text = answer.Records[0];
        var explanation = SpfMacros.Expand(
            text, await ValuesAsync(text, outcome.Domain).ConfigureAwait(false), isExplanation: true);
        return explanation.AsSpan().ContainsAnyExceptInRange(' ', '~') ? null : explanation;
    }

    private async ValueTask<(SpfRecord? Record, SpfOutcome Outcome)> ReadRecordAsync(string name)
    {
        var answer = await dns.TextsAsync(name, cancellationToken).ConfigureAwait(false);
        if (answer.Status == DnsStatus.Unavailable)
        {
            return (null, new(OriginResult.TempError, "SPF record lookup failed for " + name));
        }

        if (answer.Status == DnsStatus.NoSuchName && scope == SpfScope.ResponsibleAddress)
        {
            // Unlike SPF, Sender ID fails for a domain that does not exist (RFC 4406 §4.3).
            return (null, new(OriginResult.Fail, "domain does not exist"));
        }

        var records = answer.Status == DnsStatus.Found ? SpfSelection.Of(answer.Records, scope) : [];
        if (records.Length != 1)
        {
            return (null, records.IsEmpty
                ? new(OriginResult.None, "no record") : new(OriginResult.PermError, "several records at " + name));
        }

        var record = SpfRecord.Parse(records[0], out var error);
        return (record, new(OriginResult.PermError, "syntax error in " + error));
    }

    /// <returns>Pass if the directive matches and None if it does not. Any other result ends the evaluation.</returns>
    private async ValueTask<SpfOutcome> MatchAsync(SpfDirective directive, string domain)
    {
        switch (directive.Mechanism)
        {
            case SpfMechanism.All:
                return Match;
            case SpfMechanism.Ip4 or SpfMechanism.Ip6:
                return When(IsWithin(directive.Network!, directive));
        }

        _lookups++;
        var target = directive.DomainSpec.Length == 0
            ? domain : await TargetAsync(directive.DomainSpec, domain).ConfigureAwait(false);
        if (Excess is { } excess)
        {
            return excess;
        }

        if (target is null)
        {
            // An invalid name is treated as non-existent (§4.8). If a non-ASCII sender made it invalid, the record is
            // not at fault, so the term simply does not match.
            return !Ascii.IsValid(question.Sender) ? NoMatch
                : directive.Mechanism == SpfMechanism.Include
                    ? new(OriginResult.PermError, "invalid domain in " + directive.Text) : CountVoid();
        }

        return directive.Mechanism switch
        {
            SpfMechanism.Include => await IncludeAsync(target).ConfigureAwait(false),
            SpfMechanism.A => await MatchAddressesAsync(directive, target).ConfigureAwait(false),
            SpfMechanism.Mx => await MatchExchangersAsync(directive, target).ConfigureAwait(false),
            SpfMechanism.Ptr => await MatchNamesAsync(target).ConfigureAwait(false),
            _ => await ExistsAsync(target).ConfigureAwait(false),
        };
    }

    /// <summary>An include matches only if the included record returns Pass (§5.2).</summary>
    private async ValueTask<SpfOutcome> IncludeAsync(string target)
    {
        var included = await CheckNameAsync(target).ConfigureAwait(false);
        return included.Code switch
        {
            OriginResult.Pass => Match,
            OriginResult.None => new(OriginResult.PermError, "no record at " + target),
            OriginResult.TempError or OriginResult.PermError => included,
            _ => NoMatch,
        };
    }

    /// <summary>A redirect returns the result of the target's record (§6.1).</summary>
    private async ValueTask<SpfOutcome> RedirectAsync(string redirect, string domain)
    {
        _lookups++;
        var target = await TargetAsync(redirect, domain).ConfigureAwait(false);
        if (Excess is { } excess)
        {
            return excess;
        }

        var outcome = target is null ? NoMatch : await CheckNameAsync(target).ConfigureAwait(false);
        return outcome.Code == OriginResult.None
            ? new(OriginResult.PermError, "no record at " + (target ?? redirect)) : outcome;
    }

    private async ValueTask<SpfOutcome> MatchAddressesAsync(SpfDirective directive, string target)
    {
        var answer = await dns.AddressesAsync(target, Family, cancellationToken).ConfigureAwait(false);
        return answer.Status switch
        {
            DnsStatus.Found => When(answer.Records.Any(x => IsWithin(x, directive))),
            DnsStatus.Unavailable => NoAnswer(target),
            _ => CountVoid(),
        };
    }

    private async ValueTask<SpfOutcome> MatchExchangersAsync(SpfDirective directive, string target)
    {
        var answer = await dns.ExchangersAsync(target, cancellationToken).ConfigureAwait(false);
        if (answer.Status != DnsStatus.Found)
        {
            return answer.Status == DnsStatus.Unavailable ? NoAnswer(target) : CountVoid();
        }

        var hosts = 0;
        var isVoid = false;
        foreach (var exchanger in answer.Records.Where(x => x.Host.Length > 0).OrderBy(x => x.Preference))
        {
            if (++hosts > HostsMax)
            {
                return new(OriginResult.PermError, "more than 10 MX hosts for " + target);
            }

            var addresses = await dns.AddressesAsync(exchanger.Host, Family, cancellationToken).ConfigureAwait(false);
            if (addresses.Status == DnsStatus.Unavailable)
            {
                return NoAnswer(exchanger.Host);
            }

            if (addresses.Status == DnsStatus.Found && addresses.Records.Any(x => IsWithin(x, directive)))
            {
                return Match;
            }

            isVoid |= addresses.Status != DnsStatus.Found;
        }

        return isVoid ? CountVoid() : NoMatch;
    }

    /// <summary>For ptr, a DNS error counts as no match (§5.5).</summary>
    private async ValueTask<SpfOutcome> MatchNamesAsync(string target)
    {
        var names = await ValidatedNamesAsync().ConfigureAwait(false);
        return Excess ?? When(names.Any(x => QueryName.IsAtOrBelow(x, target)));
    }

    /// <summary>The exists mechanism always queries A records, even for an IPv6 client (§5.7).</summary>
    private async ValueTask<SpfOutcome> ExistsAsync(string target)
    {
        var answer = await dns.AddressesAsync(target, AddressFamily.InterNetwork, cancellationToken)
            .ConfigureAwait(false);
        return answer.Status switch
        {
            DnsStatus.Found => Match,
            DnsStatus.Unavailable => NoAnswer(target),
            _ => CountVoid(),
        };
    }

    /// <summary>Returns those of the client's first 10 PTR names that resolve back to its address (§5.5).</summary>
    private async ValueTask<ImmutableArray<string>> ValidatedNamesAsync()
    {
        if (_validatedNames is { } known)
        {
            return known;
        }

        var names = ImmutableArray.CreateBuilder<string>();
        var answer = await dns.NamesAsync(question.Client, cancellationToken).ConfigureAwait(false);
        _voidLookups += answer.Status is DnsStatus.NoRecords or DnsStatus.NoSuchName ? 1 : 0;
        foreach (var name in answer.Status == DnsStatus.Found ? answer.Records.Take(HostsMax) : [])
        {
            if (QueryName.From(name) is { } host)
            {
                var addresses = await dns.AddressesAsync(host, Family, cancellationToken).ConfigureAwait(false);
                if (addresses.Status == DnsStatus.Found && addresses.Records.Contains(question.Client))
                {
                    names.Add(host);
                }
            }
        }

        _validatedNames = names.ToImmutable();
        return _validatedNames.Value;
    }

    /// <summary>Expands a domain-spec. Returns null if the result is not a valid name.</summary>
    private async ValueTask<string?> TargetAsync(string domainSpec, string domain)
    {
        var values = await ValuesAsync(domainSpec, domain).ConfigureAwait(false);
        return SpfMacros.Expand(domainSpec, values, false) is { } name
            ? QueryName.FromSpfTerm(SpfMacros.Shorten(name)) : null;
    }

    /// <summary>
    /// Collects the macro values. For %{p} it prefers the domain itself, then a subdomain, then any validated name
    /// (§7.3). That lookup counts as one term (§4.6.4).
    /// </summary>
    private async ValueTask<SpfMacroValues> ValuesAsync(string text, string domain)
    {
        var validated = "unknown";
        if (SpfMacros.NeedsValidatedName(text) && (_validatedNames is not null || ++_lookups <= LookupsMax))
        {
            var names = await ValidatedNamesAsync().ConfigureAwait(false);
            validated = names.FirstOrDefault(x => x == domain)
                ?? names.FirstOrDefault(x => QueryName.IsAtOrBelow(x, domain)) ?? names.FirstOrDefault() ?? validated;
        }

        return new(question.Sender, domain, question.Client, question.HeloName, validated, question.Receiver, now);
    }

    private bool IsWithin(IPAddress address, SpfDirective directive)
    {
        var prefix = Family == AddressFamily.InterNetwork ? directive.Prefix4 : directive.Prefix6;
        Span<byte> ours = stackalloc byte[16];
        Span<byte> theirs = stackalloc byte[16];
        if (address.AddressFamily != Family || !question.Client.TryWriteBytes(ours, out _)
            || !address.TryWriteBytes(theirs, out _))
        {
            return false;
        }

        var whole = prefix / 8;
        return ours[..whole].SequenceEqual(theirs[..whole])
            && (prefix % 8 == 0 || (ours[whole] ^ theirs[whole]) >> (8 - (prefix % 8)) == 0);
    }

    private SpfOutcome CountVoid()
    {
        _voidLookups++;
        return Excess ?? NoMatch;
    }

    private static SpfOutcome When(bool isMatch) => isMatch ? Match : NoMatch;

    private static SpfOutcome NoAnswer(string name) => new(OriginResult.TempError, "DNS lookup failed for " + name);
}
