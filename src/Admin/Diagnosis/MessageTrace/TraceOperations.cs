using System.Collections.Immutable;
using System.Globalization;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Shared;
using MailCluster.Shared.Diagnosis.MessageTrace;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Tracing;
using MailCluster.Storage.Stores.Accounts.Renames;

namespace MailCluster.Admin.Diagnosis.MessageTrace;

/// <summary>Searches and summarizes the message trace of all nodes.</summary>
internal sealed class TraceOperations(
    CallerDirectory lookup, TraceSearch trace, ITenantStore tenants, MailboxQuotas mailboxes, DomainOwners owners,
    AccountDirectory directory, TimeProvider time)
{
    private const int DomainsMax = 10_000;
    private const int TopCount = 10;

    /// <summary>Names an event that a later version has recorded.</summary>
    public const string UnknownEvent = "unknown";

    private static readonly ImmutableArray<(TraceKind Kind, string Name)> Names =
    [
        (TraceKind.Delivered, "delivered"), (TraceKind.Waiting, "waiting"), (TraceKind.Refused, "refused"),
        (TraceKind.Fetched, "fetched"), (TraceKind.Removed, "removed"), (TraceKind.LoginFailed, "login-failed"),
        (TraceKind.Erased, "erased"), (TraceKind.Sent, "sent"), (TraceKind.Returned, "returned"),
    ];

    public static IEnumerable<string> EventNames => Names.Select(static one => one.Name);

    public static bool IsEvent(string name) => Names.Any(one => one.Name == name);

    public async Task<Outcome<Page<TraceView>>> ListAsync(
        Caller caller, TraceRequest request, PageRequest page, CancellationToken cancellationToken)
    {
        if ((caller.Require(Permission.ReadTenant) ?? page.Fault) is { } refusal)
        {
            return refusal;
        }

        var before = default(TracePlace);
        if (page.After is not null && !TracePlace.TryParse(page.After, out before))
        {
            return PageRequest.InvalidAfter;
        }

        var filter = await FilterAsync(caller, request, cancellationToken);
        if (filter.IsRefused)
        {
            return filter.Refusal;
        }

        using var share = new BulkReads(caller.Tenant);
        var found = await trace.FindAsync(
            filter.Value, page.After is null ? null : before, page.Rows, cancellationToken);
        var views = new List<TraceView>(found.Events.Length);
        var show = CreateViewer(caller, cancellationToken);
        foreach (var what in found.Events)
        {
            if (await show(what) is not { } view)
            {
                continue;
            }

            var matchedHiddenReason = caller.Tenant is not null && request.Reason is not null && view.Reason is null;
            if (!matchedHiddenReason)
            {
                views.Add(view);
            }
        }

        return new Page<TraceView>(views, found.Next?.ToString());
    }

    /// <summary>Turns a request into a filter that is limited to the caller's tenant.</summary>
    public async Task<Outcome<TraceFilter>> FilterAsync(
        Caller caller, TraceRequest request, CancellationToken cancellationToken)
    {
        var filter = Parse(request);
        if (filter.IsRefused)
        {
            return filter;
        }

        AccountRecord? recipient = null;
        if (request.Recipient is { } to)
        {
            recipient = await lookup.FindUserAsync(caller, to, cancellationToken);
        }

        return await ResolveAsync(
            caller, request, filter.Value with { RecipientMailbox = recipient?.Id.Mailbox }, cancellationToken);
    }

    /// <summary>Returns a function that gives the part of an event that the caller may see, or null.</summary>
    public Func<TraceEvent, ValueTask<TraceView?>> CreateViewer(Caller caller, CancellationToken cancellationToken)
    {
        // The tenant's domains are read at the first event, because many searches find none.
        OwnedNames? own = null;
        return async what =>
        {
            var view = View(what, await FindAddressAsync(what.Mailbox, cancellationToken));
            if (caller.Tenant is not { } tenant)
            {
                return view;
            }

            own ??= await owners.ListAsync(tenant, cancellationToken);
            if (await WasMeantForMxAsync(view, own, cancellationToken))
            {
                return null;
            }

            return ForTenant(view, own);
        };
    }

    /// <param name="day">A day in UTC, or null for the last 24 hours.</param>
    public async Task<Outcome<ReportView>> ReportAsync(
        Caller caller, DateOnly? day, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ReadHost) is { } denied)
        {
            return denied;
        }

        if (day == DateOnly.MinValue || day == DateOnly.MaxValue)
        {
            return Refusal.Invalid("\"day\"", "Use a date such as 2026-12-18.");
        }

        var until = day is { } date
            ? new DateTimeOffset(date.AddDays(1), TimeOnly.MinValue, TimeSpan.Zero) : time.GetUtcNow();
        var since = until.AddDays(-1);
        var (summary, isPartial) = await trace.SummarizeAsync(since, until, cancellationToken);
        return new ReportView(
            since, until, isPartial, summary.Count(TraceKind.Delivered), summary.OctetsDelivered,
            summary.Count(TraceKind.Waiting), summary.Count(TraceKind.Refused), summary.Count(TraceKind.LoginFailed),
            summary.Count(TraceKind.Fetched), summary.Count(TraceKind.Removed), Views(summary.TopRefusals(TopCount)),
            Views(summary.TopSenders(TopCount)), Views(summary.TopUsers(TopCount)));
    }

    private static Outcome<TraceFilter> Parse(TraceRequest request)
    {
        var filter = new TraceFilter
        {
            Since = request.Since > DateTimeOffset.UnixEpoch ? request.Since : null,
            Until = request.Until,
            Reason = request.Reason,
            Address = request.Address,
            Sender = request.Sender?.TrimStart('@'),
            Recipient = request.Recipient?.TrimStart('@'),
        };
        if (request.Id is { } id)
        {
            if (!long.TryParse(id, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var number)
                || number <= 0)
            {
                return Refusal.Invalid(
                    "\"id\"",
                    "Use the id from the 250 reply, such as 1A2B. To search for a Message-ID header, pass messageId "
                    + "(--message-id on the command line).");
            }

            filter = filter with { Message = new BodyId(number) };
        }

        if (request.MessageId is { } header)
        {
            filter = filter with { MessageId = MessageIdText.FromInput(header) };
            if (filter.MessageId.Length == 0)
            {
                return Refusal.Invalid("\"messageId\"", "Use the value of a Message-ID header, such as <1@a.test>.");
            }
        }

        if (request.Event is not { } name)
        {
            return filter;
        }

        var kind = Names.FirstOrDefault(one => one.Name.Equals(name, StringComparison.OrdinalIgnoreCase)).Kind;
        if (kind == default)
        {
            return Refusal.Invalid("\"event\"", $"Use one of {string.Join(", ", Names.Select(one => one.Name))}.");
        }

        return filter with { Kind = kind };
    }

    private static TotalView[] Views(ImmutableArray<TraceTotal> totals) =>
        [.. totals.Select(total => new TotalView(total.Name, total.Count, total.Octets))];

    private static TraceView View(in TraceEvent what, string? mailbox)
    {
        var kind = what.Kind;
        var isMail = kind is TraceKind.Delivered or TraceKind.Waiting or TraceKind.Refused;
        return new(
            what.Time,
            Names.FirstOrDefault(one => one.Kind == kind).Name ?? UnknownEvent,
            what.Message == default ? null : what.Message.Value.ToString("X", CultureInfo.InvariantCulture),
            mailbox,
            Given(what.Source),
            isMail ? what.Sender : null,
            Given(what.Recipient),
            Given(what.User),
            what.Octets == 0 ? null : what.Octets,
            Given(what.Reason));
    }

    /// <summary>
    /// Hides what belongs to other tenants (invariant I9). The envelope sender alone proves nothing, because anybody
    /// can forge it. For mail to another tenant, the sender's tenant sees the recipient, but neither the mailbox nor
    /// where it forwards to. A domain counts only for events from the time at which the tenant got it.
    /// </summary>
    private static TraceView? ForTenant(TraceView view, OwnedNames domains)
    {
        var isOwnUser = IsOwn(view.User);
        var isOwnRecipient = IsOwn(view.Recipient) && !TraceRouting.FollowsMx(view.Reason);
        var visibleUser = isOwnUser ? view.User : null;

        var isInOtherMailbox = view.Mailbox is not null && !domains.HadMailbox(view.Mailbox, view.Time);
        if (isInOtherMailbox)
        {
            var isDelivery = view.Event is "delivered" or "waiting";
            var isVisible = isDelivery && (isOwnUser || isOwnRecipient);
            return isVisible ? view with { Mailbox = null, Reason = null, User = visibleUser } : null;
        }

        var isForwardOfOther = view.Mailbox is null && !isOwnRecipient && TraceForwarding.IsForward(view.Reason);
        if (isForwardOfOther)
        {
            var isOutcome = view.Event is "waiting" or "sent" or "returned";
            var isVisible = isOwnUser && isOutcome;
            return isVisible ? view with { Reason = null, Source = null } : null;
        }

        var concernsTenant = view.Mailbox is not null || isOwnUser || isOwnRecipient;
        return concernsTenant ? view with { User = visibleUser } : null;

        bool IsOwn(string? address) => domains.HadAddress(address, view.Time);
    }

    private static string? Given(string text) => text.Length == 0 ? null : text;

    private async ValueTask<string?> FindAddressAsync(MailboxId id, CancellationToken cancellationToken)
    {
        if (id == default)
        {
            return null;
        }

        var mailbox = await mailboxes.FindAsync(id, cancellationToken);
        return mailbox?.Address;
    }

    /// <summary>
    /// Returns whether another tenant's mail for an own domain was stopped before it was queued for that domain's MX.
    /// Such an event has no <see cref="TraceRouting"/> mark, so the present routing decides.
    /// </summary>
    private async ValueTask<bool> WasMeantForMxAsync(TraceView view, OwnedNames own, CancellationToken cancel)
    {
        var wasStopped = view is { Event: "refused" or "removed", Mailbox: null };
        if (!wasStopped || view.User is null || view.Recipient is not { } recipient)
        {
            return false;
        }

        if (own.HadAddress(view.User, view.Time) || !own.HadAddress(recipient, view.Time))
        {
            return false;
        }

        var domain = await directory.FindHostedAsync(recipient[(recipient.LastIndexOf('@') + 1)..], cancel);
        if (domain is null)
        {
            return false;
        }

        var route = await directory.RouteAsync(domain, default);
        return !route.IsLocal();
    }

    /// <summary>Adds the mailbox of the requested address and the domains of the requested tenant.</summary>
    private async Task<Outcome<TraceFilter>> ResolveAsync(
        Caller caller, TraceRequest request, TraceFilter filter, CancellationToken cancellationToken)
    {
        if (request.Address is { } address)
        {
            if (await lookup.FindUserAsync(caller, address, cancellationToken) is { } account)
            {
                filter = filter with { Mailbox = account.Id.Mailbox };
            }
        }

        var scope = await lookup.FindScopeAsync(caller, request.Tenant, cancellationToken);
        if (scope.IsRefused)
        {
            return scope.Refusal;
        }

        var found = scope.Value;
        if (found.Id is not { } tenant)
        {
            return filter;
        }

        var domains = await tenants.ListDomainsAsync(tenant, DomainsMax + 1, cancellationToken);
        if (domains.Length > DomainsMax)
        {
            return Refusal.Invalid(
                "\"tenant\"", $"{found.Name} has more than {DomainsMax} domains. Pass one of them as \"address\".");
        }

        var former = await owners.ListFormerAsync(tenant, cancellationToken);
        return filter with { Domains = [.. domains, .. former] };
    }
}
