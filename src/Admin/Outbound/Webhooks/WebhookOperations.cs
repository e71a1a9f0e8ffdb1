using System.Globalization;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Remote.Webhooks;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Outbound.Webhooks;

namespace MailCluster.Admin.Outbound.Webhooks;

/// <summary>Manages the webhooks of the host and of the tenants.</summary>
internal sealed class WebhookOperations(
    CallerDirectory lookup, WebhookStore store, WebhookClient client, TimeProvider time)
{
    private const int UrlLengthMax = 1000;
    private const string Kind = "webhook";

    /// <summary>How long a replaced secret goes on signing.</summary>
    private static readonly TimeSpan s_overlap = TimeSpan.FromDays(1);

    public static IEnumerable<string> EventTypes => WebhookEvent.Names.Select(static each => each.Name);

    public async Task<Outcome<Page<WebhookView>>> ListAsync(
        Caller caller, string? tenant, PageRequest page, CancellationToken cancellationToken)
    {
        if ((caller.Require(Permission.ReadAccess) ?? page.Fault) is { } refusal)
        {
            return refusal;
        }

        var scope = await lookup.FindScopeAsync(caller, tenant, cancellationToken);
        return scope.IsRefused ? scope.Refusal : !page.TryAfterNumber(out var after) ? PageRequest.InvalidAfter
            : page.Of(await store.ListAsync(scope.Value.Id, after, page.RowsToRead, cancellationToken), View, IdOf);
    }

    public async Task<Outcome<WebhookView>> AddAsync(
        Caller caller, NewWebhook request, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeTenant) is { } denied)
        {
            return denied;
        }

        var scope = await lookup.FindScopeAsync(caller, request.Tenant, cancellationToken);
        if (scope.IsRefused)
        {
            return scope.Refusal;
        }

        if (!Uri.TryCreate(request.Url?.Trim(), UriKind.Absolute, out var url) || url.AbsoluteUri.Length > UrlLengthMax
            || url is not { Scheme: "http" or "https", UserInfo: "", Fragment: "", Port: > 0 })
        {
            return Refusal.Invalid("The URL", "Use an http or https URL without a password or a fragment.");
        }

        if (scope.Value.Id is not null && client.Guard.FindObstacle(url) is { } obstacle)
        {
            return Refusal.Invalid("The URL", obstacle);
        }

        if (ReadEvents(request.Events) is not { } events)
        {
            return Refusal.Invalid("The list of events", $"Choose from {string.Join(", ", EventTypes)}.");
        }

        caller.Warn(url.Scheme == "http" ? "Without https, the addresses in the events can be read on the way." : null);
        var (secret, now) = (WebhookSignature.NewSecret(), time.GetUtcNow());
        var added = new Webhook(0, scope.Value.Id, scope.Value.Name, url.AbsoluteUri, events, now, true, "", 0);
        using var audit = Audit(caller, "webhook.add", added).Set("events", null, View(added).Events);
        return await store.AddAsync(added.Tenant, added.Url, events, secret, now, cancellationToken) is { } id
            ? View(added with { Id = id }) with { Secret = WebhookSignature.TextOf(secret) }
            : Refusal.Full("Too many webhooks", $"The limit is {WebhookStore.PerOwnerMax}. Remove one first.");
    }

    public Task<Outcome<WebhookView>> ShowAsync(Caller caller, string id, CancellationToken cancellationToken) =>
        Find(caller, Permission.ReadAccess, id, cancellationToken).RunAsync<WebhookView>(async webhook =>
            View(webhook) with
            {
                Deliveries = [.. (await store.ListNewestEventsAsync(webhook.Id, cancellationToken)).Select(View)],
            });

    public Task<Refusal?> SetEnabledAsync(Caller caller, string id, bool isOn, CancellationToken cancellationToken) =>
        Find(caller, Permission.ChangeTenant, id, cancellationToken).RunAsync(async webhook =>
        {
            using var audit = Audit(caller, "webhook.change", webhook).Set("enabled", webhook.IsEnabled, isOn);
            await store.SetEnabledAsync(webhook.Id, isOn, cancellationToken);
            return (Refusal?)null;
        });

    public Task<Outcome<WebhookView>> RotateAsync(Caller caller, string id, CancellationToken cancellationToken) =>
        Find(caller, Permission.ChangeTenant, id, cancellationToken).RunAsync<WebhookView>(async webhook =>
        {
            var secret = WebhookSignature.NewSecret();
            using var audit = Audit(caller, "webhook.rotate", webhook);
            await store.RotateAsync(webhook.Id, secret, time.GetUtcNow() + s_overlap, cancellationToken);
            return View(webhook) with { Secret = WebhookSignature.TextOf(secret) };
        });

    public Task<Refusal?> TestAsync(Caller caller, string id, CancellationToken cancellationToken) =>
        Find(caller, Permission.ChangeTenant, id, cancellationToken).RunAsync(async webhook =>
        {
            if (!webhook.IsEnabled)
            {
                return Refusal.Conflict("The webhook is turned off", "Turn it on first.");
            }

            using var audit = Audit(caller, "webhook.test", webhook);
            await store.TestAsync(webhook.Id, time.GetUtcNow(), cancellationToken);
            return (Refusal?)null;
        });

    public Task<Refusal?> RemoveAsync(Caller caller, string id, CancellationToken cancellationToken) =>
        Find(caller, Permission.ChangeTenant, id, cancellationToken).RunAsync(async webhook =>
        {
            using var audit = Audit(caller, "webhook.remove", webhook);
            await store.RemoveAsync(webhook.Id, cancellationToken);
            return (Refusal?)null;
        });

    /// <summary>The path and the query can hold a secret, so the audit log names only the host.</summary>
    private static AuditScope Audit(Caller caller, string action, Webhook webhook) =>
        caller.Audit(action, webhook.Tenant, new Uri(webhook.Url).Authority);

    /// <returns>Null if a name is unknown.</returns>
    private static EventKinds? ReadEvents(string[]? names) => (names is null or [] ? EventTypes : names)
        .Select(static name => WebhookEvent.Names
            .Where(each => each.Name.Equals(name?.Trim(), StringComparison.OrdinalIgnoreCase))
            .Select(static each => (EventKinds?)each.Kind).FirstOrDefault())
        .Aggregate(static (all, one) => all | one);

    private static string IdOf(Webhook webhook) => webhook.Id.ToString(CultureInfo.InvariantCulture);

    private static WebhookView View(Webhook webhook) => new(
        IdOf(webhook), webhook.TenantName, webhook.Url,
        [.. WebhookEvent.Names.Where(each => webhook.Events.HasFlag(each.Kind)).Select(static each => each.Name)],
        webhook.Created, webhook.IsEnabled, webhook.Problem.Length > 0 ? webhook.Problem : null, webhook.Failures);

    private static WebhookEventView View(QueuedEvent queued) => new(
        WebhookSender.IdOf(queued), queued.Type, queued.Created,
        queued.IsDelivered ? "delivered" : queued.Due is null ? "failed" : "pending", queued.Attempts, queued.Attempted,
        queued.Attempts > 0 ? queued.Outcome : null);

    private GuardedLookup<Webhook> Find(
        Caller caller, Permission permission, string id, CancellationToken cancellationToken) => new(
        caller.Require(permission), Kind, id,
        async () => long.TryParse(id, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            && await store.FindAsync(number, cancellationToken) is { } found && caller.Manages(found.Tenant)
            ? found : null);
}
