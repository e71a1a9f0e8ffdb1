using System.Collections.Immutable;
using MailCluster.Shared.Smtp;

namespace MailCluster.Actors.Outbound.Reports;

/// <summary>Decides which reports a sender gets (RFC 3461 §5.2, §6).</summary>
public static class ReportPolicy
{
    /// <summary>
    /// Never for the null sender: a report about a report would go around for ever (RFC 3461 §5.2). Success is told to
    /// who asked for it, failure to who did not say otherwise.
    /// </summary>
    public static bool IsDue(string sender, NotifyOn notify, ReportedAction action)
    {
        var wishes = new ReportWishes(notify);
        return sender.Length > 0 && action switch
        {
            ReportedAction.Failed => wishes.WantsFailure,
            ReportedAction.Delayed => wishes.WantsDelay,
            _ => wishes.WantsSuccess,
        };
    }

    /// <summary>
    /// Whom the one report about an attempt names: the others of its recipients are not mentioned (RFC 3461 §5.2.8).
    /// </summary>
    /// <returns>Empty: no report.</returns>
    public static ImmutableArray<ReportedRecipient> Due(string sender, IEnumerable<ReportedRecipient> recipients) =>
        [.. recipients.Where(x => IsDue(sender, x.Notify, x.Action))];
}
