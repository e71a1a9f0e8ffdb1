using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using System.Text;
using MailCluster.Remote.Dns;

namespace MailCluster.Remote.Origin;

/// <param name="Explanation">Domain-spec of exp=, in the record that decided.</param>
/// <param name="Domain">Of that record.</param>
internal readonly record struct SpfOutcome(
    OriginResult Code, string Reason, string? Explanation = null, string Domain = "");

/// <summary>One question's way through the records, with the limits that all of them share (RFC 7208 §4.6.4).</summary>
internal sealed class SpfEvaluation(
    IDnsLookup dns, SpfQuestion question, SpfScope scope, DateTimeOffset now, CancellationToken cancellationToken)
{
    /// <summary>Terms that ask DNS: include, a, mx, ptr, exists, redirect, and the macro p.</summary>
    private const int LookupsMax = 10;

    /// <summary>
    /// Terms for which DNS had nothing. Terms, not questions: three hosts without an IPv6 address are one void mx.
    /// </summary>
    private const int VoidLookupsMax = 2;

    /// <summary>Hosts of one mx, names of one address (§4.6.4).</summary>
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

    /// <summary>What ends the evaluation; null: it stays within the limits.</summary>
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
    /// §6.2: no text at all is better than an error about it. It is for a reply, so that it has to be of one line, in
    /// US-ASCII, whatever the record and the sender have in them.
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
            // RFC 4406 §4.3, unlike SPF.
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

    /// <returns>Pass: it matches. None: it does not. Anything else ends the evaluation.</returns>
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
            // A name that DNS cannot have is one that it does not have (§4.8). When it is the sender's local-part that
            // makes none, since it is beyond US-ASCII, the record is not to blame.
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

    /// <summary>§5.2: only a pass of the other record matches.</summary>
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

    /// <summary>§6.1: the other record's result as it is.</summary>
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
                return new(OriginResult.PermError, "more than 10 hosts in mx of " + target);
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

    /// <summary>§5.5: an error of DNS is no match here.</summary>
    private async ValueTask<SpfOutcome> MatchNamesAsync(string target)
    {
        var names = await ValidatedNamesAsync().ConfigureAwait(false);
        return Excess ?? When(names.Any(x => QueryName.IsAtOrBelow(x, target)));
    }

    /// <summary>§5.7: an IPv4 address, whatever the client has.</summary>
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

    /// <summary>Names of the client's address that have this address in turn, of the first 10 (§5.5).</summary>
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

    /// <summary>Null: the macros make no name.</summary>
    private async ValueTask<string?> TargetAsync(string domainSpec, string domain)
    {
        var values = await ValuesAsync(domainSpec, domain).ConfigureAwait(false);
        return SpfMacros.Expand(domainSpec, values, false) is { } name
            ? QueryName.FromSpfTerm(SpfMacros.Shorten(name)) : null;
    }

    /// <summary>
    /// %{p}: the domain itself, else a name below it, else any (§7.3). Its question counts like a term (§4.6.4).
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
