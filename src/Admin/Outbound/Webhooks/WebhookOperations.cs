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
        if (scope.IsRefused)
        {
            return scope.Refusal;
        }

        if (!page.TryAfterNumber(out var after))
        {
            return PageRequest.InvalidAfter;
        }

        var webhooks = await store.ListAsync(scope.Value.Id, after, page.RowsToRead, cancellationToken);
        return page.Of(webhooks, View, IdOf);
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

        if (ParseUrl(request.Url) is not { } url)
        {
            return Refusal.Invalid("The URL", "Use an http or https URL without a password or a fragment.");
        }

        var isOfTenant = scope.Value.Id is not null;
        if (isOfTenant && client.Guard.FindObstacle(url) is { } obstacle)
        {
            return Refusal.Invalid("The URL", obstacle);
        }

        if (ReadEvents(request.Events) is not { } events)
        {
            return Refusal.Invalid("The list of events", $"Choose from {string.Join(", ", EventTypes)}.");
        }

        if (url.Scheme == "http")
        {
            caller.Warn("Without https, the addresses in the events can be read on the way.");
        }

        var secret = WebhookSignature.NewSecret();
        var now = time.GetUtcNow();
        var added = new Webhook(0, scope.Value.Id, scope.Value.Name, url.AbsoluteUri, events, now, true, "", 0);
        using var audit = Audit(caller, "webhook.add", added).Set("events", null, View(added).Events);
        if (await store.AddAsync(added.Tenant, added.Url, events, secret, now, cancellationToken) is not { } id)
        {
            return Refusal.Full("Too many webhooks", $"The limit is {WebhookStore.PerOwnerMax}. Remove one first.");
        }

        return View(added with { Id = id }) with { Secret = WebhookSignature.TextOf(secret) };
    }

    public Task<Outcome<WebhookView>> ShowAsync(Caller caller, string id, CancellationToken cancellationToken) =>
        Find(caller, Permission.ReadAccess, id, cancellationToken).RunAsync<WebhookView>(async webhook =>
        {
            var newest = await store.ListNewestEventsAsync(webhook.Id, cancellationToken);
            return View(webhook) with { Deliveries = [.. newest.Select(View)] };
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

    private static Uri? ParseUrl(string? text)
    {
        if (!Uri.TryCreate(text?.Trim(), UriKind.Absolute, out var url) || url.AbsoluteUri.Length > UrlLengthMax)
        {
            return null;
        }

        return url is { Scheme: "http" or "https", UserInfo: "", Fragment: "", Port: > 0 } ? url : null;
    }

    /// <returns>Null if a name is unknown.</returns>
    private static EventKinds? ReadEvents(string[]? names)
    {
        var wanted = names is null or [] ? EventTypes : names;
        var all = EventKinds.None;
        foreach (var name in wanted)
        {
            var kind = WebhookEvent.Names
                .FirstOrDefault(each => each.Name.Equals(name?.Trim(), StringComparison.OrdinalIgnoreCase)).Kind;
            if (kind == EventKinds.None)
            {
                return null;
            }

            all |= kind;
        }

        return all;
    }

    private static string IdOf(Webhook webhook) => webhook.Id.ToString(CultureInfo.InvariantCulture);

    private static WebhookView View(Webhook webhook) => new(
        IdOf(webhook), webhook.TenantName, webhook.Url,
        [.. WebhookEvent.Names.Where(each => webhook.Events.HasFlag(each.Kind)).Select(static each => each.Name)],
        webhook.Created, webhook.IsEnabled, webhook.Problem.Length > 0 ? webhook.Problem : null, webhook.Failures);

    private static WebhookEventView View(QueuedEvent queued) => new(
        WebhookSender.IdOf(queued), queued.Type, queued.Created, StateOf(queued), queued.Attempts, queued.Attempted,
        queued.Attempts > 0 ? queued.Outcome : null);

    private static string StateOf(QueuedEvent queued) => queued switch
    {
        { IsDelivered: true } => "delivered",
        { Due: null } => "failed",
        _ => "pending",
    };

    private GuardedLookup<Webhook> Find(
        Caller caller, Permission permission, string id, CancellationToken cancellationToken) =>
        new(caller.Require(permission), Kind, id, () => FindManagedAsync(caller, id, cancellationToken));

    private async ValueTask<Webhook?> FindManagedAsync(Caller caller, string id, CancellationToken cancellationToken)
    {
        if (!long.TryParse(id, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
        {
            return null;
        }

        var found = await store.FindAsync(number, cancellationToken);
        return found is not null && caller.Manages(found.Tenant) ? found : null;
    }
}
