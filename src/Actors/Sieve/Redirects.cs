using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Sieve;
using MailCluster.Shared.Smtp;
using MimeKit;

namespace MailCluster.Actors.Sieve;

/// <summary>
/// Plans "redirect" (RFC 5228 §4.2). A copy for a remote address is a forwarded spool row, so it gets a rewritten
/// sender and a Delivered-To field when it leaves. A redirect that is not carried out keeps the message.
/// </summary>
internal sealed class Redirects(
    RecipientRoutes routes, MailboxQuotas quotas, ISpoolStore spool, RedirectLoops loops, EditedBodies edited)
{
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask AddAsync(FilterPlan plan, SieveAction.Redirect action)
    {
        if (plan.Message.IsJunk)
        {
            Keep(plan, action, SieveEffect.Skipped, "the message is junk");
            return;
        }

        if (action.Header is { } header && !await HasPermittedAuthorAsync(plan, header))
        {
            Keep(plan, action, SieveEffect.Failed, "From was changed to an address that the user may not send from");
            return;
        }

        var verdict = await routes.AnywhereAsync(action.Address, plan.Mailbox.Tenant, CancellationToken.None);
        if (await loops.CheckAsync(plan, action, (verdict as RecipientVerdict.Local)?.Elsewhere ?? []) is not { } pass)
        {
            Keep(plan, action, SieveEffect.Skipped, "it would be a loop");
            return;
        }

        if (verdict is RecipientVerdict.Local { Elsewhere.IsEmpty: true } local)
        {
            verdict = await quotas.CheckAsync(local, plan.Row.Octets, CancellationToken.None);
        }

        if (verdict is not RecipientVerdict.Local to)
        {
            Keep(plan, action, SieveEffect.Failed, verdict switch
            {
                RecipientVerdict.Unavailable when plan.Row.Attempts < SpooledFilters.AttemptsMax =>
                    throw new StoreUnavailableException("The target of a redirect could not be looked up."),
                RecipientVerdict.OverQuota => "that mailbox is full",
                _ => "that address accepts no mail",
            });
            return;
        }

        // The field is added here for every copy that does not leave under the user's own address.
        var passesHere = !to.Mailboxes.IsEmpty || to.Elsewhere.Any(static target => target.ForwardedBy is not null);
        var body = await edited.GetAsync(plan, action.Header, passesHere);
        foreach (var mailbox in to.Mailboxes.Where(id => !plan.Rows.Exists(row => IsCopy(row) && row.Mailbox == id)))
        {
            plan.Rows.Add(RowOf(plan, body, mailbox, action.Address));
        }

        foreach (var target in to.Elsewhere.Where(
            far => !plan.Rows.Exists(row => IsCopy(row) && row.Envelope.Recipient == far.Address)))
        {
            var own = target.ForwardedBy is null && passesHere
                ? await edited.GetAsync(plan, action.Header, false) : body;
            plan.Rows.Add(RowOf(plan, own, default, target.Address) with
            {
                Traits = own.Traits | pass.Traits,
                Remote = new RemoteCopy(target.Queue, ForwardedBy: target.ForwardedBy ?? plan.Mailbox.Address),
            });
        }

        plan.Marks.AddRange(pass.Marks);
        plan.Report.Add(SieveEffect.Redirected, $"redirected to <{action.Address}>");
    }

    /// <summary>Tells a redirected copy from a reply or a notification, which have no original recipient.</summary>
    private static bool IsCopy(SpoolRow row) => row.Envelope.Wishes.OriginalRecipient is not null;

    private static void Keep(FilterPlan plan, SieveAction.Redirect action, SieveEffect effect, string why)
    {
        plan.MustKeep = true;
        plan.Report.Add(effect, $"not redirected to <{action.Address}>: {why}");
    }

    /// <summary>
    /// A redirected copy passes neither the checks of submission nor DMARC. A script may therefore change From only to
    /// the user's own addresses.
    /// </summary>
    private async ValueTask<bool> HasPermittedAuthorAsync(FilterPlan plan, SieveHeader header)
    {
        var fields = AuthorFields(header);
        if (fields.SequenceEqual(AuthorFields(plan.Message.Header)))
        {
            return true;
        }

        var user = new SaslIdentity(new(plan.Mailbox.Id.Value), plan.Mailbox.Tenant, plan.Mailbox.Address);
        return fields is [var only] && InternetAddressList.TryParse(RawText.ToText(only), out var authors)
            && authors.Mailboxes.ToList() is [var author]
            && await routes.IsOwnAsync(author.Address, user, CancellationToken.None);

        static List<string> AuthorFields(SieveHeader of) =>
            [.. of.Fields.Where(static field => field.Is("From")).Select(static field => field.Written)];
    }

    private SpoolRow RowOf(FilterPlan plan, MailboxCommand.Deliver body, MailboxId mailbox, string recipient)
    {
        var envelope = plan.Row.Envelope;
        var wishes = envelope.Wishes;

        // The delivery to the user has been reported, and a bounce names the user, not the target (RFC 3464 §4.2).
        envelope = envelope with
        {
            Recipient = recipient,
            Wishes = wishes with
            {
                Notify = wishes.Notify == NotifyOn.Success ? NotifyOn.Never : wishes.Notify & ~NotifyOn.Success,
                OriginalRecipient = wishes.OriginalRecipient ?? $"rfc822;{envelope.Recipient}",
            },
        };
        return new(
            spool.NextId(), mailbox, body.Body, body.Octets, body.WireOctets, envelope, plan.Now, 0,
            DateTimeOffset.UnixEpoch, null, body.Traits);
    }
}
