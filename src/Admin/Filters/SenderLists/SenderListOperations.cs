using MailCluster.Actors.Accounts;
using MailCluster.Actors.JunkControl;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Filters;

namespace MailCluster.Admin.Filters.SenderLists;

/// <summary>Manages the allowed and blocked senders of tenants and users.</summary>
internal sealed class SenderListOperations(
    CallerDirectory lookup, SenderListStore store, TimeProvider time, AccountDirectory accounts)
{
    private const int QuotedLengthMax = 100;

    /// <param name="text">Only entries that contain it are listed.</param>
    public async Task<Outcome<Page<SenderView>>> ListAsync(
        Caller caller, SenderListName list, string? text, PageRequest page, CancellationToken cancellationToken)
    {
        var permission = list.IsTenant ? Permission.ReadTenant : Permission.ReadMailbox;
        if ((caller.Require(permission) ?? page.Fault) is { } refusal)
        {
            return refusal;
        }

        if (await FindAsync(caller, list, cancellationToken) is not { } found)
        {
            return NotFound(list);
        }

        var entries = await store.ListAsync(
            found.Owner, text?.Trim() ?? "", page.After ?? "", page.RowsToRead, cancellationToken);
        return page.Of(
            entries, static entry => new SenderView(entry.Pattern, entry.Allows ? "allow" : "block", entry.Added),
            static entry => entry.Pattern);
    }

    /// <summary>Stores all entries, or none if one is not valid.</summary>
    public async Task<Refusal?> AddAsync(
        Caller caller, SenderListName list, SendersRequest request, CancellationToken cancellationToken)
    {
        if ((RequireChange(caller, list) ?? Check(request)) is { } refusal)
        {
            return refusal;
        }

        if (await FindAsync(caller, list, cancellationToken) is not { } found)
        {
            return NotFound(list);
        }

        var action = request.Action.ToLowerInvariant();
        string[] patterns = [.. request.Senders.Select(static sender => SenderPattern.Normalize(sender)!).Distinct()];
        caller.Warn(await accounts.WarnOfMissingAsync(caller.Tenant, patterns, cancellationToken));
        using var audit = found.Audit($"sender.{action}").Set("senders", null, NameList.Write([.. patterns]));
        var allows = action == "allow";
        var change = await store.SetAsync(found.Owner, patterns, allows, time.GetUtcNow(), cancellationToken);
        return Refusal.From(
            change, KindOf(list), list.Name,
            $"A list has at most {SenderListStore.EntriesMax} entries. Remove some, or list whole domains.");
    }

    public async Task<Refusal?> RemoveAsync(
        Caller caller, SenderListName list, string sender, CancellationToken cancellationToken)
    {
        if (RequireChange(caller, list) is { } denied)
        {
            return denied;
        }

        if (await FindAsync(caller, list, cancellationToken) is not { } found)
        {
            return NotFound(list);
        }

        if (SenderPattern.Normalize(sender) is not { } pattern)
        {
            return Invalid(sender);
        }

        using var audit = found.Audit("sender.remove").Set("sender", pattern, null);
        return Refusal.From(await store.RemoveAsync(found.Owner, pattern, cancellationToken), "list entry", pattern);
    }

    internal static Refusal Invalid(string? sender)
    {
        var start = (sender ?? "").Take(QuotedLengthMax);
        var quoted = string.Concat(start.Select(static c => char.IsControl(c) ? '?' : c));
        return Refusal.Invalid(
            "The sender",
            $"\"{quoted}\" is "
            + "not an address (ann@example.test), a domain (example.test) or the subdomains of one (*.example.test).");
    }

    private static Refusal? RequireChange(Caller caller, SenderListName list) =>
        caller.Require(list.IsTenant ? Permission.ChangeTenant : Permission.ChangeMailbox);

    private static string KindOf(SenderListName list) => list.IsTenant ? "tenant" : "user";

    private static Refusal NotFound(SenderListName list) => Refusal.NotFound(KindOf(list), list.Name);

    private static Refusal? Check(SendersRequest request)
    {
        if (request.Action.ToLowerInvariant() is not ("allow" or "block"))
        {
            return Refusal.Invalid("The action", "Use allow or block.");
        }

        if (request.Senders.Count is 0 or > SenderListStore.EntriesMax)
        {
            return Refusal.Invalid("The list of senders", $"Name 1 to {SenderListStore.EntriesMax} senders.");
        }

        foreach (var sender in request.Senders)
        {
            if (sender is null || SenderPattern.Normalize(sender) is null)
            {
                return Invalid(sender);
            }
        }

        return null;
    }

    private async Task<FoundList?> FindAsync(Caller caller, SenderListName list, CancellationToken cancellationToken)
    {
        if (list.IsTenant)
        {
            if (await lookup.FindTenantAsync(caller, list.Name, cancellationToken) is not { } tenant)
            {
                return null;
            }

            return new(ListOwner.Of(tenant.Id), action => caller.Audit(action, tenant.Id, tenant.Name));
        }

        if (await lookup.FindUserAsync(caller, list.Name, cancellationToken) is not { } user)
        {
            return null;
        }

        return new(ListOwner.Of(user.Id.Mailbox), action => caller.Audit(action, user));
    }

    private sealed record FoundList(ListOwner Owner, Func<string, AuditScope> Audit);
}
