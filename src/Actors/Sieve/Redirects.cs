using MailCluster.Actors.Delivery;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Sharing;
using MailCluster.Shared.Sieve;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Text;
using MimeKit;

namespace MailCluster.Actors.Sieve;

/// <summary>
/// Plans "redirect" (RFC 5228 §4.2). A copy for a remote address is a forwarded spool row, so it gets a rewritten
/// sender and a Delivered-To field when it leaves. A redirect that is not carried out keeps the message.
/// </summary>
internal sealed class Redirects(
    RecipientRoutes routes, MailboxQuotas quotas, ISpoolStore spool, RedirectLoops loops, EditedBodies edited,
    ArchiveCopies archive, MailboxOwners owners, WaitingForwards forwards)
{
    public const string ForwardingOff = "forwarding to outside addresses is turned off";
    public const string Locked = "the host has locked the mailbox";

    /// <summary>Sender lists are matched against no more From addresses than this.</summary>
    private const int AuthorsMax = 10;

    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask AddAsync(FilterPlan plan, SieveAction.Redirect action)
    {
        if (plan.Message.IsJunk)
        {
            Keep(plan, action, SieveEffect.Skipped, "the message is junk");
            return;
        }

        var origin = await routes.Directory.OriginOfAsync(plan.Row);
        var header = action.Header ?? plan.Message.Header;
        if (origin.Kind == OriginKind.Notice)
        {
            Keep(plan, action, SieveEffect.Skipped, "a notice about a sending limit stays in its mailbox");
            return;
        }

        if (!await HasPermittedAuthorAsync(plan, header))
        {
            Keep(plan, action, SieveEffect.Failed, "From was changed to an address that the user may not send from");
            return;
        }

        var persons = await owners.FindPersonsAsync(action.Persons, plan.Mailbox.Tenant);
        if (await FindObstacleAsync(plan.Mailbox.User, persons, action) is { } obstacle)
        {
            Keep(plan, action, SieveEffect.Skipped, obstacle);
            return;
        }

        var verdict = await ResolveAsync(plan, action, origin, [plan.Message.Sender, .. AuthorsOf(header)]);
        if (verdict is RecipientVerdict.Local reached && action.Level != SieveLevel.Host
            && !MayChangeTenant(plan, origin) && await routes.Border.IsCrossedAsync(
                plan.Mailbox.Tenant, SmtpAddress.Read(action.Address), reached.Expansion))
        {
            Keep(plan, action, SieveEffect.Failed, "the user who submitted it may not use its sender addresses");
            return;
        }

        if (!origin.MayBeForwarded && await LeavesTenantAsync(plan, action, verdict))
        {
            Keep(plan, action, SieveEffect.Skipped, "the message fails DMARC, and only the gateway has passed it on");
            return;
        }

        if (await loops.CheckAsync(plan, action, (verdict as RecipientVerdict.Local)?.Elsewhere ?? []) is not { } pass)
        {
            Keep(plan, action, SieveEffect.Skipped, "it would be a loop");
            return;
        }

        var isHeld = await IsHeldAsync(plan.Mailbox.User, action);
        if (!isHeld && verdict is RecipientVerdict.Local { Elsewhere.IsEmpty: true } local)
        {
            verdict = await quotas.CheckAsync(local, plan.Row.Octets, CancellationToken.None);
        }

        if (verdict is not RecipientVerdict.Local to)
        {
            Keep(plan, action, SieveEffect.Failed, Explain(plan, verdict));
            return;
        }

        action = action with { Persons = persons.Present };
        await AddCopiesAsync(
            plan, action, isHeld ? HoldBack(plan, action) : to, pass.Traits, isHeld,
            action.Header is null ? origin : origin.EditedBy(plan.Mailbox.Tenant, IsAuthorChanged(plan, header)));
        plan.Marks.AddRange(pass.Marks);
        plan.Report.Add(SieveEffect.Redirected, $"redirected to <{action.Address}>");
    }

    private static string Explain(FilterPlan plan, RecipientVerdict verdict) => verdict switch
    {
        RecipientVerdict.Unavailable when plan.Row.Attempts < SpooledFilters.AttemptsMax =>
            throw new StoreUnavailableException("The target of a redirect could not be looked up."),
        RecipientVerdict.OverQuota => "that mailbox is full",
        RecipientVerdict.Refused => "that group accepts no mail from this sender",
        _ => "that address accepts no mail",
    };

    /// <summary>
    /// Returns a target whose copy waits in the queue for the end of the user's lock. The mailbox keeps the message
    /// too, so that its quota limits those copies.
    /// </summary>
    private static RecipientVerdict.Local HoldBack(FilterPlan plan, SieveAction.Redirect action)
    {
        var user = plan.Mailbox.User;
        var path = SmtpAddress.Read(action.Address);
        var queue = new QueueKey(DomainName.ToAscii(path.Domain!), user.Tenant);
        var kind = action.Level == SieveLevel.User ? RouteKind.Forward : RouteKind.TenantRedirect;
        var route = new MailRoute(kind, user.Tenant, user.Account, HasCopy: true) { Persons = action.Persons };
        plan.Current.MustKeep = true;
        return new([]) { Elsewhere = [new(SmtpAddress.Write(path), queue, user.Address) { Route = route }] };
    }

    private async ValueTask<bool> LeavesTenantAsync(
        FilterPlan plan, SieveAction.Redirect action, RecipientVerdict verdict)
    {
        if (verdict is not RecipientVerdict.Local to)
        {
            return false;
        }

        return to.Elsewhere.Any(static target => !target.IsForRelayDomain)
            || await routes.Border.IsCrossedAsync(plan.Mailbox.Tenant, SmtpAddress.Read(action.Address), to.Expansion);
    }

    private async ValueTask<bool> IsHeldAsync(SaslIdentity user, SieveAction.Redirect action) =>
        action.Level != SieveLevel.Host && await routes.IsLockedAsync(user);

    private async ValueTask<string?> FindObstacleAsync(
        SaslIdentity user, ActingPersons persons, SieveAction.Redirect action) =>
        !routes.Directory.MayQueueHosted && await IsHeldAsync(user, action) ? Locked
        : action.Level == SieveLevel.User && !await routes.MayForwardAsync(user, persons.State, action.Address)
            ? ForwardingOff : null;

    /// <summary>Resolves the target, without the users who block the mail of another tenant (invariant I12).</summary>
    private async ValueTask<RecipientVerdict> ResolveAsync(
        FilterPlan plan, SieveAction.Redirect action, MailOrigin origin, string[] senders)
    {
        var (tenant, address) = (plan.Mailbox.Tenant, action.Address);

        // A group admits the message's writer, not the script's owner. An edited copy is no longer that user's alone.
        var writer = origin.Tenant == tenant ? ProvedSender.Of(origin) : ProvedSender.Nobody;
        var isEdited = action.Header is not null && origin.User != plan.Mailbox.User.Account;
        var verdict = await routes.FromTenantAsync(
            address, tenant, [plan.Mailbox.Address, .. senders], isEdited ? writer with { User = default } : writer);

        // Mail is still another tenant's when a colleague passes it on. No list cancels the tenant's own copy.
        return verdict is RecipientVerdict.Local to && action.Level == SieveLevel.User
            && origin.Tenant != default && origin.Tenant != tenant
            ? await routes.Border.WithoutBlockedAsync(origin.Tenant, SmtpAddress.Read(address), to, senders)
                ?? (RecipientVerdict)new RecipientVerdict.Unknown()
            : verdict;
    }

    /// <summary>A row of version 0.6.0 does not say whether its user owns the From address.</summary>
    private static bool MayChangeTenant(FilterPlan plan, MailOrigin origin) =>
        plan.Row.Envelope.Origin is null ? origin.Kind != OriginKind.User || origin.OwnsSender
        : Clearance.MayChangeTenant(origin);

    /// <summary>
    /// Makes the script's owner the forwarder, unless the address leads on to another user or tenant. The copies of
    /// the tenant's and the host's script count against the tenant, so that a user cannot delay them (invariant I14).
    /// </summary>
    private static RemoteTarget RedirectedTo(FilterPlan plan, SieveAction.Redirect action, RemoteTarget target)
    {
        var (user, isUsers) = (plan.Mailbox.User, action.Level == SieveLevel.User);
        var kind = target.IsForRelayDomain ? RouteKind.ForwardToRelayHost
            : isUsers ? RouteKind.Forward : RouteKind.TenantRedirect;
        var route = new MailRoute(kind, user.Tenant, isUsers ? user.Account : default) { Persons = action.Persons };
        if (target.ForwardedBy is null)
        {
            var queue = target.Queue with { Tenant = user.Tenant };
            return target with { ForwardedBy = user.Address, Queue = queue, Route = route };
        }

        // The alias of another tenant uses that tenant's budget, even if one of its own users wrote the message.
        return target.Route.User != default ? target
            : target.Route.Tenant == user.Tenant ? target with { Route = route }
            : target.Route.Kind != RouteKind.Forward ? target
            : target with { Route = target.Route with { Kind = RouteKind.TenantRedirect } };
    }

    private async ValueTask AddCopiesAsync(
        FilterPlan plan, SieveAction.Redirect action, RecipientVerdict.Local to, MessageTraits traits, bool isHeld,
        MailOrigin origin)
    {
        // The field is added here for every copy that may not leave under the user's own address.
        var passesHere = !to.Mailboxes.IsEmpty
            || to.Elsewhere.Any(static target => target.ForwardedBy is not null || target.FollowsMx);
        var body = await edited.GetAsync(plan, action.Header, passesHere);
        var first = plan.Rows.Count;
        foreach (var mailbox in to.Mailboxes.Where(id => !plan.Rows.Exists(row => IsCopy(row) && row.Mailbox == id)))
        {
            plan.Rows.Add(RowOf(
                plan, origin, body, mailbox, action.Address, to.Expansion?.TaggedAddressOf(mailbox)));
        }

        if (!isHeld)
        {
            var copy = RowOf(plan, origin, body, default, action.Address, null);
            plan.Rows.AddRange(await archive.OfRedirectAsync(copy, to, plan.Mailbox.Tenant, plan.Rows));
        }

        foreach (var target in to.Elsewhere)
        {
            var routed = RedirectedTo(plan, action, target);
            if (TryShare(plan, routed))
            {
                continue;
            }

            // A copy that the queue may deliver locally has the field already, which must not look like a loop.
            var mayStay = isHeld || target.BypassesTenant;
            var own = target.ForwardedBy is null && passesHere && !mayStay
                ? await edited.GetAsync(plan, action.Header, false) : body;
            plan.Rows.Add(RowOf(plan, origin, own, default, target.Address, null) with
            {
                Traits = own.Traits | traits | (mayStay ? MessageTraits.LoopChecked : MessageTraits.None),
                Remote = RemoteCopy.For(origin, routed),
            });
        }

        foreach (var (index, row) in forwards.Defer([.. plan.Rows.Skip(first)], to).Index())
        {
            plan.Rows[first + index] = row;
        }
    }

    /// <summary>Adds the forwarder to a copy that its tenant already sends to this address, if there is one.</summary>
    private static bool TryShare(FilterPlan plan, RemoteTarget target)
    {
        var at = plan.Rows.FindIndex(row => IsCopy(row) && row.Envelope.Recipient == target.Address
            && row.Remote?.Clearance?.Route.Tenant == target.Route.Tenant);
        if (at >= 0 && plan.Rows[at] is { Remote: { Clearance.Route: var route } remote } earlier)
        {
            var merged = route.MergedWith([target.Route]);
            plan.Rows[at] = earlier with
            {
                Remote = RemoteCopy.Stored(
                    remote.Queue, remote.Marks, remote.ForwardedBy, earlier.Envelope.Origin, merged),
            };
        }

        return at >= 0;
    }

    /// <summary>Tells a redirected copy from a reply or a notification, which have no original recipient.</summary>
    private static bool IsCopy(SpoolRow row) => row.Envelope.Wishes.OriginalRecipient is not null;

    private static void Keep(FilterPlan plan, SieveAction.Redirect action, SieveEffect effect, string why)
    {
        plan.Current.MustKeep = true;
        plan.Report.Add(effect, $"not redirected to <{action.Address}>: {why}");
    }

    private static List<string> AuthorFields(SieveHeader header) =>
        [.. header.Fields.Where(static one => one.Is("From")).Select(static one => one.Written)];

    private static IEnumerable<string> AuthorsOf(SieveHeader header) => AuthorFields(header)
        .SelectMany(static one => InternetAddressList.TryParse(RawText.ToText(one), out var all) ? all.Mailboxes : [])
        .Select(static author => author.Address).Take(AuthorsMax);

    private static bool IsAuthorChanged(FilterPlan plan, SieveHeader header) =>
        !AuthorFields(header).SequenceEqual(AuthorFields(plan.Message.Header));

    /// <summary>
    /// A redirected copy passes neither the checks of submission nor DMARC. A script may therefore change From only to
    /// the user's own addresses.
    /// </summary>
    private async ValueTask<bool> HasPermittedAuthorAsync(FilterPlan plan, SieveHeader header) =>
        !IsAuthorChanged(plan, header)
        || (AuthorFields(header).Count == 1 && AuthorsOf(header).ToList() is [var author]
            && await routes.IsOwnAsync(author, plan.Mailbox.User, CancellationToken.None));

    private SpoolRow RowOf(
        FilterPlan plan, MailOrigin origin, MailboxCommand.Deliver body, MailboxId mailbox, string recipient,
        string? aliasTarget)
    {
        var envelope = plan.Row.Envelope;
        var dsnOptions = envelope.Wishes;

        // The delivery to the user has been reported, and a bounce names the user, not the target (RFC 3464 §4.2).
        envelope = envelope with
        {
            Recipient = recipient,
            Origin = origin,
            AliasTarget = aliasTarget,
            Wishes = dsnOptions with
            {
                Notify = dsnOptions.Notify == NotifyOn.Success ? NotifyOn.Never : dsnOptions.Notify & ~NotifyOn.Success,
                OriginalRecipient = dsnOptions.OriginalRecipient ?? $"rfc822;{envelope.Recipient}",
            },
        };
        return new(
            spool.NextId(), mailbox, body.Body, body.Octets, body.WireOctets, envelope, plan.Now, 0,
            DateTimeOffset.UnixEpoch, null, body.Traits);
    }
}
