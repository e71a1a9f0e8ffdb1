using MailCluster.Storage.Stores.Outbound.Feedback;
using static System.FormattableString;

namespace MailCluster.Admin.Outbound.Feedback;

/// <summary>
/// Judges whether a domain can publish p=reject. Anybody can send a report, so each proved reporter is judged alone: a
/// report of many passes cannot hide the failures that another one shows.
/// </summary>
internal static class RejectAdvice
{
    private const int DaysMin = 7;
    private const int PercentMin = 98;

    /// <summary>Reporters with fewer messages are judged together.</summary>
    private const int MessagesMin = 100;

    /// <summary>A source that fails on this many days is steady, however little it sends.</summary>
    private const int SteadyDays = 3;

    /// <summary>This many failures in one place are no accident. Invoices may go out on one day of the month.</summary>
    private const int BatchMessages = 20;

    private const int SourcesShown = 100;
    private const int ExamplesShown = 5;

    public static (bool IsSafe, string Text) Of(ReportSums sums)
    {
        var sources = sums.Failures.GroupBy(static sum => sum.Name.Length > 0 ? sum.Name : NetworkOf(sum.Source))
            .Select(static source => source.ToList()).OrderByDescending(CountOf).ToList();
        var steady = sources.FindAll(IsSteady);
        var obstacle = FindObstacle(sums) ?? (steady is [] ? null : "p=reject is not safe yet.");
        var named = steady is not []
            ? $" It would refuse the mail of: {Join(steady.Select(Describe), "; ", SourcesShown)}. "
                + "Set up DKIM or SPF for those that are yours."
            : sources is [] ? "" : $" Occasional failures: {Join(sources.Select(Describe), "; ", ExamplesShown)}.";
        return (obstacle is null, (obstacle ?? "p=reject is safe as far as the reports show.") + named);
    }

    private static string? FindObstacle(ReportSums sums)
    {
        if (!sums.LostSigners.IsEmpty)
        {
            return $"There is no advice on p=reject, because reports from {string.Join(", ", sums.LostSigners)} were "
                + "dropped or read only in part.";
        }

        var proved = sums.Signers.RemoveAll(static sum => sum.Key.Length == 0);
        if (sums.ProvedDays < DaysMin || proved.Sum(static sum => sum.Messages) < MessagesMin)
        {
            return "It is too early for p=reject. "
                + Invariant($"Wait for proved reports of {DaysMin} days and {MessagesMin} messages.");
        }

        // A share of a few messages says nothing.
        var worst = proved.GroupBy(static sum => sum.Messages < MessagesMin ? "small receivers" : sum.Key)
            .Select(static all => Total(all.Key, [.. all])).Append(Total("all receivers", [.. proved]))
            .Where(static sum => sum.Messages >= MessagesMin || sum.Messages - sum.Passed >= BatchMessages)
            .MinBy(PercentOf)!;
        return PercentOf(worst) < PercentMin
            ? Invariant($"p=reject is not safe yet: at {worst.Key}, only {Math.Floor(PercentOf(worst))} % of ")
                + Invariant($"{worst.Messages} messages pass.")
            : sums.Failures.Length < ReportStore.FailuresMax ? null
            : "There is no advice on p=reject, because too many sources fail to check each one.";
    }

    private static DmarcSum Total(string key, List<DmarcSum> sums) =>
        new(key, sums.Sum(static sum => sum.Messages), sums.Sum(static sum => sum.Passed));

    private static double PercentOf(DmarcSum sum) => 100.0 * sum.Passed / sum.Messages;

    /// <summary>A service sends from neighbouring addresses, so the last group of digits is left out.</summary>
    private static string NetworkOf(string address) => address[..(address.AsSpan().LastIndexOfAny('.', ':') + 1)];

    private static long CountOf(List<FailureSum> source) => source.Sum(static sum => sum.Messages);

    private static int DaysOf(IEnumerable<FailureSum> source) => source.DistinctBy(static sum => sum.Day).Count();

    /// <summary>Forged mail comes in bursts and from changing addresses, and seldom proves a domain.</summary>
    private static bool IsSteady(List<FailureSum> source) => source[0] is { Name: "", Source: not "" }
        ? (DaysOf(source) >= SteadyDays && CountOf(source) >= BatchMessages)
            || source.GroupBy(static sum => sum.Source).Any(static address => DaysOf(address) >= SteadyDays)
        : DaysOf(source) >= SteadyDays || CountOf(source) >= BatchMessages;

    private static string Describe(List<FailureSum> source)
    {
        var addresses = Join(source.Select(static sum => sum.Source is "" ? "unlisted addresses" : sum.Source));
        var subdomains = Join(source.Select(static sum => sum.Subdomain).Where(static name => name.Length > 0));
        var (messages, days) = (CountOf(source), DaysOf(source));
        return (source[0].Name is "" ? addresses : $"{source[0].Name} at {addresses}")
            + (subdomains is "" ? "" : $", sending as {subdomains}")
            + Invariant($" ({messages} message{(messages == 1 ? "" : "s")} on {days} day{(days == 1 ? "" : "s")})");
    }

    private static string Join(IEnumerable<string> items, string separator = ", ", int shown = ExamplesShown)
    {
        List<string> all = [.. items.Distinct()];
        return string.Join(separator, all.Take(shown))
            + (all.Count > shown ? Invariant($" and {all.Count - shown} more") : "");
    }
}
