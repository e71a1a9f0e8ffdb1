using System.Globalization;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Frontend.Admin;

/// <summary>Why a message is still here, for people.</summary>
internal static class QueueReason
{
    /// <param name="trouble">What it waits for at its domain; null: nothing.</param>
    /// <param name="isOn">Mail is sent to other hosts.</param>
    public static string Of(SpoolRow row, DomainTrouble? trouble, bool isOn, DateTimeOffset now)
    {
        if (row.Remote is not { } remote)
        {
            return row.LastError is { } error
                ? $"It is not in its mailbox yet: {error}. {Attempts(row, now)}"
                : "It is on its way into its mailbox.";
        }

        if (remote.IsHeld && row.Traits.HasFlag(MessageTraits.Junk))
        {
            return "It is held as junk: a filter has quarantined it, or it fails the DMARC policy of its author. "
                + "'mailcluster queue release' lets it go, 'mailcluster queue remove' drops it.";
        }

        if ((remote.Marks & SpoolMarks.HeldByOperator) != 0)
        {
            return "An operator holds it. 'mailcluster queue release' lets it go.";
        }

        if ((remote.Marks & SpoolMarks.HeldByLimit) != 0)
        {
            return $"It is held, since {row.Envelope.AuthenticatedUser} has sent to more recipients than one user may "
                + "(Outbound.MaxRecipientsPerUserAndHour, …AndDay). 'mailcluster queue release' lets it go, "
                + "'mailcluster queue remove' drops it.";
        }

        if (!isOn)
        {
            return "Mail is not sent to other hosts: Outbound.Enabled is false.";
        }

        if (remote.HasFailed)
        {
            return $"It has failed ({row.LastError}). Its report waits briefly for the message's other recipients.";
        }

        if (trouble is not null)
        {
            var next = QueueTroubles.Apply(row, trouble).NextAttempt!.Value;
            var host = trouble.Host.Length > 0 ? $"{trouble.Host} was tried last: " : "";
            return $"No host of {trouble.Domain} takes mail since {Time(trouble.Since)} ({Count(trouble.Failures)}). "
                + $"{host}{trouble.Answer}. Next attempt {In(next, now)}.";
        }

        return row.LastError is { } last
            ? $"{last}. {Attempts(row, now)}"
            : $"It is its turn soon: nothing has been said by a host for {remote.Queue.Domain} yet.";
    }

    private static string Attempts(SpoolRow row, DateTimeOffset now) => row.NextAttempt is { } next
        ? $"{Count(row.Attempts)} until now, next attempt {In(next, now)}."
        : $"{Count(row.Attempts)}; nobody tries any more. 'mailcluster queue retry' does.";

    private static string Count(int attempts) =>
        attempts == 1 ? "1 attempt" : string.Create(CultureInfo.InvariantCulture, $"{attempts} attempts");

    private static string Time(DateTimeOffset time) =>
        time.ToString("yyyy-MM-dd HH:mm 'UTC'", CultureInfo.InvariantCulture);

    private static string In(DateTimeOffset next, DateTimeOffset now) => (next - now) switch
    {
        var wait when wait <= TimeSpan.Zero => "now",
        var wait when wait < TimeSpan.FromMinutes(1) => "within a minute",
        var wait when wait < TimeSpan.FromHours(2) =>
            string.Create(CultureInfo.InvariantCulture, $"in {wait.TotalMinutes:0} minutes"),
        var wait => string.Create(CultureInfo.InvariantCulture, $"in {wait.TotalHours:0} hours"),
    };
}
