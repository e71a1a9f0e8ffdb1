using MailCluster.Storage.Stores.Domains.Certificates;

namespace MailCluster.Frontend.Certificates;

/// <summary>Decides which names to order and when to check again. These rules have no I/O and no clock.</summary>
/// <param name="renewAtPercent">The share of a certificate's lifetime after which it is renewed.</param>
internal sealed class CertificateSchedule(string directory, int renewAtPercent)
{
    /// <summary>
    /// Until this share of its lifetime, a certificate is not replaced by one that lacks a name because of a failure.
    /// </summary>
    public const int LastChancePercent = 90;

    /// <summary>The default of Acme.RenewAtPercent. No CA can delay a renewal beyond a lower value.</summary>
    public const int UsualPercent = 66;

    /// <summary>The CA's renewal information cannot delay a renewal beyond this share of the lifetime.</summary>
    public const int LatestPercent = 80;

    /// <summary>The CA is not asked for longer than this whether an order has finished.</summary>
    public static readonly TimeSpan OrderLifetime = TimeSpan.FromHours(6);

    /// <summary>Some CAs ask for a day between polls of an order that takes seconds. Such a delay is ignored.</summary>
    private static readonly TimeSpan PollDelayMax = TimeSpan.FromHours(1);

    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);
    private static readonly TimeSpan DnsIntervalMax = TimeSpan.FromHours(6);
    private static readonly TimeSpan ShortInterval = TimeSpan.FromMinutes(15);

    /// <summary>Returns the names for a new order, or nothing if no order should be placed now.</summary>
    public string[] NamesToOrder(CertificateProgress progress, IssuedCertificate? issued, DateTimeOffset now)
    {
        var names = progress.Names ?? [];
        string[] ready = [.. names.Where(name => IsReady(name, now)).Select(static name => name.Name)];
        if (issued is null)
        {
            return ready;
        }

        var isWanted = progress.IsForced || now >= RenewAt(progress, issued) || issued.Directory != directory
            || ready.Except(issued.Names).Any();
        var wouldLoseName = names.Any(name => issued.Names.Contains(name.Name) && IsInDoubt(name, now));
        return isWanted && (!wouldLoseName || now >= issued.At(LastChancePercent)) ? ready : [];
    }

    /// <summary>Returns the step for a certificate that needs no order now.</summary>
    public CertificateStep Wait(CertificateProgress progress, IssuedCertificate? issued, DateTimeOffset now)
    {
        var names = progress.Names ?? [];
        var renewAt = issued is null ? (DateTimeOffset?)null : RenewAt(progress, issued);
        List<DateTimeOffset?> times = [now + Day, renewAt, issued?.At(LastChancePercent), progress.Renewal?.NextCheck];
        times.AddRange(names.Where(static name => name.Check == NameCheck.Here).Select(static name => name.RetryAt));
        if (names.Any(static name => name.Check is NameCheck.NoAddress or NameCheck.Elsewhere or NameCheck.Unknown))
        {
            var blocksRenewal = issued is not null && now >= renewAt
                && names.Any(name => name.Check == NameCheck.Unknown && issued.Names.Contains(name.Name));
            times.Add(now + Backoff(Minute, 2, progress.Checks, blocksRenewal ? ShortInterval : DnsIntervalMax));
        }

        var isBlocked = names.Any(name => IsInDoubt(name, now));
        return new(
            progress with { IsForced = progress.IsForced && isBlocked, Failures = 0, Problem = null, RetryAt = null },
            times.Where(time => time > now).Min()!.Value, isBlocked);
    }

    /// <summary>Records a DNS check. Backoffs stay, so that changes in DNS cannot use up the orders.</summary>
    public static CertificateProgress Checked(CertificateProgress progress, NameProgress[] found)
    {
        var before = (progress.Names ?? []).ToDictionary(static name => name.Name);
        NameProgress[] names =
        [
            .. found.Select(name => before.TryGetValue(name.Name, out var old)
                && name.Check is not (NameCheck.File or NameCheck.Host)
                    ? old with { Check = name.Check, Finding = name.Finding }
                    : name),
        ];
        var isSame = names.All(name => before.GetValueOrDefault(name.Name)?.Check == name.Check);
        return progress with { Names = names, Checks = isSame ? progress.Checks + 1 : 0 };
    }

    /// <summary>Applies an administrator's request to renew. It ends every wait of this certificate.</summary>
    public static CertificateProgress Requested(CertificateProgress progress) => progress with
    {
        IsForced = true, RetryAt = null, HeldUntil = null, Checks = 0,
        Names = progress.Names?.Select(static name => name with { RetryAt = null }).ToArray(),
    };

    /// <summary>Closes an order in which the CA rejected some names. The others are ordered again at once.</summary>
    /// <param name="problems">The reason for each rejected name.</param>
    public static CertificateStep Rejected(
        CertificateProgress progress, IReadOnlyDictionary<string, string> problems, IssuedCertificate? issued,
        DateTimeOffset now) => new(
            progress with
            {
                Order = null, Problem = null,
                Names = progress.Names?.Select(name => problems.TryGetValue(name.Name, out var problem)
                    ? name with
                    {
                        Failures = name.Failures + 1, Problem = problem, RetryAt = RetryAt(name.Failures, issued, now),
                    }
                    : name).ToArray(),
            },
            now, HasProblem: true);

    /// <summary>Records a failure that is not tied to one name.</summary>
    /// <param name="retryAfter">The delay that the CA requested.</param>
    public static CertificateStep Failed(
        CertificateProgress progress, string problem, TimeSpan? retryAfter, IssuedCertificate? issued,
        DateTimeOffset now)
    {
        // A short Retry-After that comes with every error must not cause a loop, and a long one must leave some tries.
        var retryAt = retryAfter is not { } delay ? RetryAt(progress.Failures, issued, now) : now + TimeSpan.FromTicks(
            Math.Clamp(
                delay.Ticks, Backoff(TimeSpan.FromSeconds(1), 2, progress.Failures, ShortInterval).Ticks,
                DelayMax(issued, now).Ticks));
        return new(
            progress with
            {
                Failures = progress.Failures + 1, Problem = problem, RetryAt = retryAt,
                HeldUntil = retryAfter is null ? null : retryAt,
            },
            retryAt, HasProblem: true);
    }

    /// <summary>Polls an open order after a second at first, and less often as it gets older.</summary>
    public static CertificateStep Poll(CertificateProgress progress, TimeSpan? retryAfter, DateTimeOffset now)
    {
        retryAfter = retryAfter > PollDelayMax ? null : retryAfter;
        var own = TimeSpan.FromSeconds(Math.Clamp((now - progress.Order!.Placed).TotalSeconds / 4, 1, 600));
        return new(
            progress with { Problem = null, RetryAt = null, HeldUntil = now + retryAfter },
            now + (retryAfter > own ? retryAfter.Value : own));
    }

    /// <summary>Closes an order that has produced a certificate.</summary>
    /// <param name="hasRenewalInfo">The CA has renewal information, which is read at once (RFC 9773 §4.3).</param>
    public CertificateStep Obtained(
        CertificateProgress progress, IssuedCertificate issued, bool hasRenewalInfo, DateTimeOffset now)
    {
        var step = Wait(
            new(
                progress.Names?.Select(name => issued.Names.Contains(name.Name) ? new(name.Name, name.Check) : name)
                    .ToArray(),
                Checks: progress.Checks, LastOrder: progress.LastOrder,
                Renewal: hasRenewalInfo ? new(DueAtOnce: progress.Renewal?.DueAtOnce ?? 0) : null),
            issued, now);

        // A name may have become ready during the order, or the CA may have backdated the certificate. The delay keeps
        // the second case from becoming a loop.
        return NamesToOrder(step.Progress, issued, now).Length > 0 ? step with { Due = now + (Minute / 2) }
            : hasRenewalInfo ? step with { Due = now } : step;
    }

    /// <summary>Alternates between the challenge types after each failure, because one port may be blocked.</summary>
    public static string ChallengeType(IReadOnlyList<string> types, CertificateProgress progress, string[] names) =>
        types[progress.Names!.Where(name => names.Contains(name.Name)).Max(static name => name.Failures) % types.Count];

    public static TimeSpan Backoff(TimeSpan first, int factor, int failures, TimeSpan max) =>
        TimeSpan.FromSeconds(Math.Min(first.TotalSeconds * Math.Pow(factor, failures), max.TotalSeconds));

    /// <summary>
    /// Waits 1, 4, 16, 64 … minutes, which stays below the 5 failed validations an hour that Let's Encrypt allows. As
    /// the certificate nears its end, about ten more tries always fit in.
    /// </summary>
    private static DateTimeOffset RetryAt(int failures, IssuedCertificate? issued, DateTimeOffset now) =>
        now + Backoff(Minute, 4, failures, DelayMax(issued, now));

    private static TimeSpan DelayMax(IssuedCertificate? issued, DateTimeOffset now) =>
        issued?.NotAfter - now is { Ticks: > 0 } left
            ? TimeSpan.FromTicks(Math.Clamp(left.Ticks / 10, ShortInterval.Ticks, Day.Ticks))
            : Day;

    private DateTimeOffset RenewAt(CertificateProgress progress, IssuedCertificate issued) =>
        progress.Renewal?.RenewAt is { } advised
            ? new[] { advised, issued.At(renewAtPercent < UsualPercent ? renewAtPercent : LatestPercent) }.Min()
            : issued.At(renewAtPercent);

    private static bool IsReady(NameProgress name, DateTimeOffset now) =>
        name.Check == NameCheck.Here && !(name.RetryAt > now);

    private static bool IsInDoubt(NameProgress name, DateTimeOffset now) =>
        name.Check == NameCheck.Unknown || (name.Check == NameCheck.Here && name.RetryAt > now);
}
