using System.Globalization;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Text;

namespace MailCluster.Actors.Outbound.Reports;

/// <summary>Makes the webhook events about outbound mail.</summary>
internal static class MailEvents
{
    /// <summary>Returns one event for each copy that has bounced or is late, for the tenant that sends it.</summary>
    public static IEnumerable<StoreOperation> Of(
        EventKinds kind, IEnumerable<ReportedCopy> copies, string messageId, DateTimeOffset now) =>
        copies.Where(static copy => !copy.Row.IsArchiveCopy && !copy.Row.Remote!.IsFeedback).Select(copy => OfRow(
            kind, copy.Row, now, ("recipient", copy.Row.Envelope.Recipient), ("status", copy.Reply.Status),
            ("reply", UntrustedText.OneLine(copy.Reply.ToString())), WebhookEvent.MessageIdOf(messageId)));

    /// <summary>Returns one event for each message of which a sending limit holds copies.</summary>
    public static IEnumerable<StoreOperation> OfHeld(IEnumerable<SpoolRow> rows) =>
        rows.Where(static row => (row.Remote?.Marks & SpoolMarks.HeldByLimit) > 0).GroupBy(static row => row.Body)
            .Select(static held => OfRow(
                EventKinds.MailHeld, held.First(), held.First().Queued, ("recipients", (long)held.Count()),
                ("reason", held.First().LastError == ElsewhereRows.HeldForComplaints ? "complaints" : "limit")));

    private static StoreOperation.RecordEvent OfRow(
        EventKinds kind, SpoolRow row, DateTimeOffset now, params (string, object?)[] more) => new(new(
        kind, row.Remote!.Queue.Tenant, now,
        [
            ("message", row.Body.Value.ToString("X", CultureInfo.InvariantCulture)), ("sender", row.Envelope.Sender),

            // The login of another tenant's user, whose mail this tenant only forwards, is not shown.
            ("user", row.Envelope.Origin?.Tenant == row.Remote.Queue.Tenant ? row.Envelope.AuthenticatedUser : null),
            .. more,
        ]));
}
