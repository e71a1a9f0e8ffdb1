using System.Collections.Immutable;
using MailCluster.Shared.Smtp;

namespace MailCluster.Actors.Outbound.Reports;

/// <summary>Decides which DSNs a sender gets (RFC 3461 §5.2, §6).</summary>
public static class ReportPolicy
{
    /// <summary>
    /// Returns whether a DSN is due. The null sender never gets one, because bounces could then loop (RFC 3461 §5.2).
    /// Success is reported only on request, and failure unless the sender opted out.
    /// </summary>
    public static bool IsDue(string sender, NotifyOn notify, ReportedAction action)
    {
        var dsnOptions = new ReportWishes(notify);
        return sender.Length > 0 && action switch
        {
            ReportedAction.Failed => dsnOptions.WantsFailure,
            ReportedAction.Delayed => dsnOptions.WantsDelay,
            _ => dsnOptions.WantsSuccess,
        };
    }

    /// <summary>
    /// Selects the recipients that the DSN for one attempt lists. The others must not be mentioned (RFC 3461 §5.2.8).
    /// </summary>
    /// <returns>Empty if no DSN is due.</returns>
    public static ImmutableArray<ReportedRecipient> Due(string sender, IEnumerable<ReportedRecipient> recipients) =>
        [.. recipients.Where(x => IsDue(sender, x.Notify, x.Action))];
}
