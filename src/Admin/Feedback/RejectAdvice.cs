using MailCluster.Storage.Stores.Feedback;
using static System.FormattableString;

namespace MailCluster.Admin.Feedback;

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

    public static (bool IsSafe, string Text) Of(ReportSums sums)
    {
        var proved = sums.Signers.RemoveAll(static sum => sum.Key.Length == 0);
        if (sums.ProvedDays < DaysMin || proved.Sum(static sum => sum.Messages) < MessagesMin)
        {
            return (false, "It is too early for p=reject. "
                + Invariant($"Wait for proved reports of {DaysMin} days and {MessagesMin} messages."));
        }

        var percent = proved.GroupBy(static sum => sum.Messages < MessagesMin ? "" : sum.Key)
            .Min(static all => 100.0 * all.Sum(static sum => sum.Passed) / all.Sum(static sum => sum.Messages));
        return percent >= PercentMin
            ? (true, Invariant($"p=reject is safe as far as the reports show: {PercentMin} % or more passes."))
            : (false, Invariant($"p=reject is not safe yet: at one receiver, only {Math.Floor(percent)} % of the mail ")
                + "passes. Check the failing sources. If none of them is yours, their mail can be rejected.");
    }
}
