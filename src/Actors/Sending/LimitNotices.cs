using System.Text;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Smtp;
using MimeKit;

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
    private const string HeldText =
        """
        A message of yours has not been sent to its recipients at other servers,
        because you or your organization have reached a limit on recipients.

        The message is held until your administrator releases it. Please do not
        send it again. Further messages may be held too, without another notice
        in this hour.

        If you have not sent much mail, change your password and tell your
        administrator.

        """;

    private const string ComplaintsText =
        """
        A message of yours has not been sent to its recipients at other servers,
        because of complaints: recipients have reported your earlier mail as junk.

        All your mail to other servers is held until the operator of this server
        releases it. Please ask your administrator, and do not send it again.

        If you have sent no such mail, somebody else may be using your account.
        Change your password.

        """;

    private const string DelayedText =
        """
        More mail has arrived for you than the server may forward to other
        servers, so some of it waits in the queue.

        It is sent as soon as the limit allows. Until then, your automatic replies
        and notifications to other servers are not sent. The mail that you write
        yourself is not affected.

        Your administrator can raise the limit. You get this notice at most once
        in 24 hours.

        """;

    /// <summary>
    /// Returns the notice with a count that makes the store refuse a second one, whichever node writes it.
    /// </summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<SpoolPlan> DraftAsync(LimitNotice notice, AccountId id)
    {
        var (now, isHeld) = (time.GetUtcNow(), notice != LimitNotice.Delayed);
        var (counter, text) = notice switch
        {
            LimitNotice.Held => (SentCounters.HeldNoticesOf(id), HeldText),
            LimitNotice.Complaints => (SentCounters.ComplaintNoticesOf(id), ComplaintsText),
            _ => (SentCounters.DelayNoticesOf(id), DelayedText),
        };
        var (hour, day) = await store.CountSentAsync(counter, now, CancellationToken.None);
        if ((isHeld ? hour : day) > 0 || await owners.FindAsync(id.Mailbox) is not { } user)
        {
            return SpoolPlan.None;
        }

        var body = bodies.NextId();
        var message = WrittenMessage.Write(
            new MailboxAddress(null, $"{AddressName.Postmaster}@{user.DomainName}"), user.Address,
            isHeld ? "Your mail is being held" : "Your forwarded mail is delayed",
            WrittenMessage.Part("text", "plain", Encoding.ASCII.GetBytes(text), isClean: false),
            [], body, now, static written => written.Headers[HeaderId.AutoSubmitted] = "auto-generated");
        var mail = reports.MailOf(
            message, body, new RecipientVerdict.Local([id.Mailbox]), now,
            MailOrigin.Generated(OriginKind.Notice, user.Tenant, id));
        return mail with { Charges = [new StoreOperation.CountSent(counter, now, 1, 1, isHeld ? 0 : 1)] };
    }
}
