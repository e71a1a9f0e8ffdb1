using MailCluster.Actors.Delivery;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Translations;

namespace MailCluster.Actors.Sending;

internal enum LimitNotice
{
    /// <summary>The user's own mail is held. The user is told at most once in a clock hour.</summary>
    Held,

    /// <summary>The user's forwarded mail is sent later. The user is told at most once in 24 hours.</summary>
    Delayed,

    /// <summary>Like <see cref="Held"/>, because of complaints.</summary>
    Complaints,
}

/// <summary>Writes the notices that tell a user about a sending limit (invariant I13).</summary>
internal sealed class LimitNotices(
    MailboxOwners owners, SenderReports reports, IBodyStore bodies, IOutboundStore store, TimeProvider time)
{
    /// <summary>
    /// Returns the notice with a count that makes the store refuse a second one, whichever node writes it.
    /// </summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<SpoolPlan> DraftAsync(LimitNotice notice, AccountId id)
    {
        var (now, isHeld) = (time.GetUtcNow(), notice != LimitNotice.Delayed);
        var counter = notice switch
        {
            LimitNotice.Held => SentCounters.HeldNoticesOf(id),
            LimitNotice.Complaints => SentCounters.ComplaintNoticesOf(id),
            _ => SentCounters.DelayNoticesOf(id),
        };
        var (hour, day) = await store.CountSentAsync(counter, now, CancellationToken.None);
        if ((isHeld ? hour : day) > 0 || await owners.FindAsync(id.Mailbox) is not { } user)
        {
            return SpoolPlan.None;
        }

        var (body, language) = (bodies.NextId(), reports.Mail.LanguageOf(user));
        var message = reports.Mail.Write(
            language, $"{AddressName.Postmaster}@{user.DomainName}", user.Address,
            isHeld ? language.Text("Your mail is being held") : language.Text("Your forwarded mail is delayed"),
            notice == LimitNotice.Held ? HeldText(language) : isHeld ? ComplaintsText(language) : DelayedText(language),
            body, now);
        var mail = reports.MailOf(
            message, body, new RecipientVerdict.Local([id.Mailbox]), now,
            MailOrigin.Generated(OriginKind.Notice, user.Tenant, id));
        return mail with { Charges = [new StoreOperation.CountSent(counter, now, 1, 1, isHeld ? 0 : 1)] };
    }

    private static string[] HeldText(Language language) =>
    [
        language.Paragraph(
            "A message of yours has not been sent to its recipients at other servers,\n"
            + "because you or your organization have reached a limit on recipients."),
        language.Paragraph(
            "The message is held until your administrator releases it. Please do not\n"
            + "send it again. Further messages may be held too, without another notice\n"
            + "in this hour."),
        language.Paragraph(
            "If you have not sent much mail, change your password and tell your\n"
            + "administrator."),
    ];

    private static string[] ComplaintsText(Language language) =>
    [
        language.Paragraph(
            "A message of yours has not been sent to its recipients at other servers,\n"
            + "because of complaints: recipients have reported your earlier mail as junk."),
        language.Paragraph(
            "All your mail to other servers is held until the operator of this server\n"
            + "releases it. Please ask your administrator, and do not send it again."),
        language.Paragraph(
            "If you have sent no such mail, somebody else may be using your account.\n"
            + "Change your password."),
    ];

    private static string[] DelayedText(Language language) =>
    [
        language.Paragraph(
            "More mail has arrived for you than the server may forward to other\n"
            + "servers, so some of it waits in the queue."),
        language.Paragraph(
            "It is sent as soon as the limit allows. Until then, your automatic replies\n"
            + "and notifications to other servers are not sent. The mail that you write\n"
            + "yourself is not affected."),
        language.Paragraph(
            "Your administrator can raise the limit. You get this notice at most once\n"
            + "in 24 hours."),
    ];
}
