using MailCluster.Remote.Acme;
using MailCluster.Storage.Stores.Domains.Certificates;

namespace MailCluster.Frontend.Certificates;

/// <summary>Decides whether a failure pauses all orders, and for how long. These rules have no I/O.</summary>
internal static class AuthorityBackoff
{
    /// <summary>The delay after a rate limit without Retry-After.</summary>
    public static readonly TimeSpan RateLimitDelay = TimeSpan.FromHours(1);

    /// <summary>All orders wait at most this long for a rate limit that may concern only one domain.</summary>
    public static readonly TimeSpan DoubtfulDelay = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan FirstDelay = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan DelayMax = TimeSpan.FromMinutes(15);

    public static AcmePause After(AcmePause pause, AcmeException error, string subject, DateTimeOffset now)
    {
        if (error.Failure == AcmeFailure.ClosedAccount && pause.Failures == 0)
        {
            // The first closed account is replaced at once. A CA that closes every account gets the usual backoff.
            return pause with { Failures = 1, Problem = error.Message };
        }

        if (error.Failure is AcmeFailure.Unavailable or AcmeFailure.ClosedAccount)
        {
            // Steps that ran at the same time count as one failure.
            var next = pause.PausedUntil > now ? pause : pause with
            {
                PausedUntil = now + CertificateSchedule.Backoff(FirstDelay, 2, pause.Failures, DelayMax),
                Failures = pause.Failures + 1,
            };
            return Held(next, error, now + error.RetryAfter);
        }

        if (error.Failure != AcmeFailure.RateLimited || IsAboutNames(error.Problem, subject))
        {
            return pause;
        }

        // The error type does not give the limit's scope. It covers the account if it says so, or hits two domains.
        var delay = error.RetryAfter ?? RateLimitDelay;
        var isForAccount = Mentions(error.Problem, "account") || (pause.Limited.Length > 0 && pause.Limited != subject);
        return Held(pause with { Limited = subject }, error, now + (isForAccount || delay < DoubtfulDelay
            ? delay : DoubtfulDelay));
    }

    /// <summary>Ends our backoff after the CA has answered. Its Retry-After stays in force.</summary>
    public static AcmePause AfterSuccess(AcmePause pause, DateTimeOffset now) =>
        pause.HeldUntil > now ? pause : AcmePause.None;

    private static AcmePause Held(AcmePause pause, AcmeException error, DateTimeOffset? until) =>
        pause with { Problem = error.Message, HeldUntil = until > pause.HeldUntil ? until.Value : pause.HeldUntil };

    /// <summary>Let's Encrypt names the domain, or speaks of an "exact set" of identifiers.</summary>
    private static bool IsAboutNames(AcmeProblem? problem, string subject) =>
        problem is { Subproblems.Length: > 0 } or { Identifier: not null } || Mentions(problem, "exact set")
        || Mentions(problem, subject) || Mentions(problem, "registered domain")
        || Mentions(problem, "already issued");

    private static bool Mentions(AcmeProblem? problem, string text) =>
        problem?.Detail?.Contains(text, StringComparison.OrdinalIgnoreCase) == true;
}
