using System.Collections.Immutable;
using System.Text;
using MailCluster.Remote.Dns;
using MailCluster.Remote.SenderChecks;
using MimeKit;

namespace MailCluster.Remote.Origin;

/// <summary>
/// Authenticates the sender of an inbound message with SPF, DKIM, ARC, DMARC and optionally Sender ID. Mail from
/// authenticated users does not need these checks.
/// </summary>
/// <remarks>
/// A check keeps the header and a 64 KiB buffer in memory, regardless of the message's size. A header that is too long
/// is not parsed. The DKIM result is then "policy", because a retry would not help. ARC, DMARC and Sender ID have no
/// such result and report "permerror" (RFC 8601 §2.7).
/// </remarks>
public sealed class OriginCheck(IDnsLookup dns, OriginOptions options, OriginMetrics metrics, TimeProvider time)
{
    private const string PassedOn = "passed on by a trusted server";

    private readonly SpfCheck _spf = new(dns, time);

    /// <summary>Always returns a report within the time limit. A DNS timeout results in "temperror".</summary>
    /// <param name="message">The message as it was received, without our own trace fields.</param>
    public async ValueTask<OriginReport> CheckAsync(
        OriginFacts facts, IOctets message, CancellationToken cancellationToken)
    {
        var start = time.GetTimestamp();
        using var end = new CancellationTokenSource(options.TimeLimit, time);
        using var all = CancellationTokenSource.CreateLinkedTokenSource(end.Token, cancellationToken);

        // End the SPF and key lookups early, so that a deliberately slow sender leaves time for the DMARC lookup.
        using var lookupsEnd = new CancellationTokenSource(options.TimeLimit * 2 / 3, time);
        using var lookups = CancellationTokenSource.CreateLinkedTokenSource(lookupsEnd.Token, all.Token);
        var head = await WithinAsync(
            x => MessageHead.ReadAsync(message, options.HeaderOctetsMax, x), null, all.Token, cancellationToken)
            .ConfigureAwait(false);
        var run = new Run(facts, message, head, AuthorsOf(head), lookups.Token, all.Token, cancellationToken);
        var report = await CheckAsync(run).ConfigureAwait(false);
        metrics.Checked(report, time.GetElapsedTime(start));
        return report;
    }

    private async Task<OriginReport> CheckAsync(Run run)
    {
        var dmarc = new DmarcCheck(dns);
        var keys = new DkimKeys(dns, run.Lookups, run.Facts.IsTlsReport);
        var prepared = Task.WhenAll(run.Authors.Take(options.AuthorDomainsMax).Select(x => WithinAsync(
            async y =>
            {
                await dmarc.PrepareAsync(x, y).ConfigureAwait(false);
                return true;
            },
            false, run.Lookups, run.Caller)));
        var helo = CheckSpfAsync(SpfQuestion.OfHelo(run.Facts.Client, run.Facts.HeloName, run.Facts.AuthservId), run);
        var mailFrom = CheckSpfAsync(
            SpfQuestion.OfMailFrom(
                run.Facts.Client, run.Facts.ReversePath, run.Facts.HeloName, run.Facts.AuthservId), run);
        var senderId = options.ChecksSenderId && !run.Facts.IsPassedOn ? CheckSenderIdAsync(run) : null;
        var dkim = CheckDkimAsync(keys, run);
        var arc = CheckArcAsync(keys, run);
        await Task.WhenAll(prepared, helo, mailFrom, dkim, arc, senderId ?? Task.CompletedTask).ConfigureAwait(false);
        ImmutableArray<AuthenticatedName> names =
        [
            new(OriginMethod.Spf, (await mailFrom).Code, (await mailFrom).Domain),
            .. (await dkim).Select(x => new AuthenticatedName(OriginMethod.Dkim, x.Code, x.Domain)),
        ];
        var author = await CheckDmarcAsync(dmarc, names, run).ConfigureAwait(false);
        var waived = DmarcRequest.Nothing;
        if (run.Facts.IsPassedOn && author.Code == OriginResult.Fail)
        {
            if (!IsVouchedFor(await arc, author.AuthorDomain))
            {
                waived = author.Request;
            }

            // SPF may have passed at the first server.
            author = new(OriginResult.None, PassedOn, author.AuthorDomain, DmarcRequest.Nothing);
        }

        var isOverridden = author.Code == OriginResult.Fail && IsVouchedFor(await arc, author.AuthorDomain);
        ImmutableArray<OriginVerdict> verdicts =
        [
            OfSpf(await helo, "smtp.helo", run.Facts.HeloName),
            OfSpf(await mailFrom, "smtp.mailfrom", run.Facts.ReversePath),
            .. (await dkim).Select(OfDkim),
            new(OriginMethod.Arc, (await arc).Code, (await arc).Reason,
                (await arc).Code == OriginResult.None ? [] : [new("smtp.remote-ip", run.Facts.Client.ToString())]),
            OfDmarc(author, isOverridden),
            .. senderId is null ? (OriginVerdict[])[] : [await senderId],
        ];
        return new(
            verdicts, ResultsField.Write(run.Facts.AuthservId, verdicts),
            isOverridden ? DmarcRequest.Nothing : author.Request, author.AuthorDomain, isOverridden)
        {
            Reported = author.Reported,
            Waived = waived,
        };
    }

    private Task<SpfVerdict> CheckSpfAsync(SpfQuestion question, Run run) => run.Facts.IsPassedOn
        ? Task.FromResult(new SpfVerdict(OriginResult.None, QueryName.From(question.Domain) ?? "", PassedOn, null))
        : WithinAsync(
            x => _spf.CheckAsync(question, x),
            new(OriginResult.TempError, QueryName.From(question.Domain) ?? "", "DNS timed out", null),
            run.Lookups, run.Caller);

    private Task<ImmutableArray<DkimVerdict>> CheckDkimAsync(DkimKeys keys, Run run) => run.Head is null
        ? Task.FromResult<ImmutableArray<DkimVerdict>>([new(OriginResult.Policy, "header too long", "")])
        : WithinAsync(
            x => DkimCheck.CheckAsync(
                run.Head, run.Message, run.Authors, options.SignaturesMax, keys, time.GetUtcNow(), x),
            [new(OriginResult.TempError, "timed out reading the message", "")], run.All, run.Caller);

    private static Task<ArcVerdict> CheckArcAsync(DkimKeys keys, Run run) => run.Head is null
        ? Task.FromResult(new ArcVerdict(OriginResult.PermError, "header too long", []))
        : WithinAsync(
            x => ArcCheck.CheckAsync(run.Head, run.Message, keys, x),
            new(OriginResult.Fail, "timed out reading the message", []), run.All, run.Caller);

    /// <summary>
    /// Returns the worst result of all From domains. Otherwise a forger could pass by adding a domain of their own
    /// (RFC 9989 §5.3.1).
    /// </summary>
    private async Task<DmarcVerdict> CheckDmarcAsync(
        DmarcCheck dmarc, ImmutableArray<AuthenticatedName> names, Run run)
    {
        if (run.Authors.IsEmpty || run.Authors.Length > options.AuthorDomainsMax)
        {
            var reason = run.Head is null ? "header too long"
                : run.Authors.IsEmpty ? "no author domain" : "too many author domains";
            return new(OriginResult.PermError, reason, "", DmarcRequest.Nothing);
        }

        var verdicts = new List<DmarcVerdict>();
        foreach (var author in run.Authors)
        {
            verdicts.Add(await WithinAsync(
                x => dmarc.CheckAsync(author, names, x),
                new(OriginResult.TempError, "DNS timed out", author, DmarcRequest.Nothing), run.All, run.Caller)
                .ConfigureAwait(false));
        }

        return verdicts.MaxBy(x => (x.Request, x.Code switch
        {
            OriginResult.Fail => 3,
            OriginResult.TempError => 2,
            OriginResult.Pass => 0,
            _ => 1,
        }))!;
    }

    /// <summary>
    /// Evaluates the Sender ID or SPF records for the Purported Responsible Address (RFC 4406 §4, RFC 4407).
    /// </summary>
    private async Task<OriginVerdict> CheckSenderIdAsync(Run run)
    {
        if (run.Head is null || ResponsibleAddress.Of(run.Head) is not { } responsible)
        {
            return new(OriginMethod.SenderId, OriginResult.PermError, "no purported responsible address", []);
        }

        var question = SpfQuestion.OfMailFrom(
            run.Facts.Client, responsible.Address, run.Facts.HeloName, run.Facts.AuthservId);
        var verdict = await WithinAsync(
            x => _spf.CheckAsync(question, SpfScope.ResponsibleAddress, x),
            new(OriginResult.TempError, "", "DNS timed out", null), run.Lookups, run.Caller).ConfigureAwait(false);
        return new(
            OriginMethod.SenderId, verdict.Code, verdict.Reason,
            [new("header." + responsible.Field, responsible.Address)]);
    }

    /// <summary>
    /// Whether a trusted sealer recorded a DMARC pass. The sets are searched from the newest back to the first
    /// untrusted sealer.
    /// </summary>
    private bool IsVouchedFor(ArcVerdict arc, string authorDomain) =>
        arc.Sets.TakeWhile(x => options.TrustedSealers.Any(y => QueryName.From(y) == x.Sealer))
            .Any(x => x.Results?.Results.Any(y =>
                y is { Method: "dmarc", Result: "pass" }
                && y.Properties.All(z => z.Property != "from" || QueryName.From(z.Value) == authorDomain)) == true);

    /// <summary>
    /// Returns the distinct From domains, with A-labels. Fields without an address are skipped (RFC 9989 §5.3.1).
    /// </summary>
    private static ImmutableArray<string> AuthorsOf(MessageHead? head) =>
    [
        .. (head?.Named("from") ?? [])
            .SelectMany(x => InternetAddressList.TryParse(Encoding.UTF8.GetBytes(Unfold(x)), out var list)
                ? list.Mailboxes : [])
            .Where(x => x.Address.Contains('@'))
            .Select(x => QueryName.From(x.Address[(x.Address.LastIndexOf('@') + 1)..])).OfType<string>().Distinct(),
    ];

    private static string Unfold(HeaderField field) => Encoding.UTF8.GetString(field.Octets.Span[field.ValueAt..]);

    private static OriginVerdict OfSpf(SpfVerdict verdict, string property, string value) => new(
        OriginMethod.Spf, verdict.Code, verdict.Reason, value.Length == 0 ? [] : [new(property, value)]);

    /// <summary>header.b distinguishes signatures of the same domain (RFC 6008).</summary>
    private static OriginVerdict OfDkim(DkimVerdict verdict) => new(
        OriginMethod.Dkim, verdict.Code, verdict.Reason, verdict.Tags is not { } tags ? [] :
        [
            new("header.d", tags.Domain), new("header.s", tags.Selector), new("header.a", tags.Algorithm),
            new("header.b", Convert.ToBase64String(tags.Signature.AsSpan(0, Math.Min(6, tags.Signature.Length)))),
            .. tags.Identity.Length == 0 ? (OriginProperty[])[] : [new("header.i", tags.Identity)],
        ]);

    private static OriginVerdict OfDmarc(DmarcVerdict verdict, bool isOverridden) => new(
        OriginMethod.Dmarc, verdict.Code,
        isOverridden ? verdict.Reason + ", but passed at a trusted forwarder" : verdict.Reason,
        [
            .. verdict.AuthorDomain.Length == 0 ? (OriginProperty[])[] : [new("header.from", verdict.AuthorDomain)],
            .. verdict.Code != OriginResult.Fail ? (OriginProperty[])[]
                : [new("policy.dmarc", verdict.Request switch
                {
                    DmarcRequest.Reject => "reject",
                    DmarcRequest.Quarantine => "quarantine",
                    _ => "none",
                })],
        ]);

    /// <summary>
    /// Runs a check and returns a fallback result if it times out. Only the caller's cancellation throws.
    /// </summary>
    private static async Task<T> WithinAsync<T>(
        Func<CancellationToken, ValueTask<T>> check, T late, CancellationToken end, CancellationToken caller)
    {
        try
        {
            return await check(end).AsTask().WaitAsync(end).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!caller.IsCancellationRequested)
        {
            return late;
        }
    }

    /// <param name="Lookups">Cancels the SPF and key lookups. It fires earlier than <paramref name="All"/>.</param>
    private sealed record Run(
        OriginFacts Facts, IOctets Message, MessageHead? Head, ImmutableArray<string> Authors,
        CancellationToken Lookups, CancellationToken All, CancellationToken Caller);
}
