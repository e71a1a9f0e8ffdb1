using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Outbound.SendingLimits;
using MailCluster.Frontend.Admin;
using MailCluster.Storage.Stores.Access;

namespace MailCluster.Admin.Access.Tokens;

/// <summary>
/// Manages API tokens. A token never has a stronger role, a wider reach or a longer life than its creator.
/// </summary>
internal sealed class TokenOperations(
    CallerDirectory lookup, TokenStore store, TimeProvider time)
{
    public async Task<Outcome<Page<TokenView>>> ListAsync(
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

        if (!page.TryAfterTenantAndName(out var after))
        {
            return PageRequest.InvalidAfter;
        }

        var rows = await store.ListAsync(scope.Value.Id, after, page.RowsToRead, cancellationToken);
        return page.Of(rows, View, static row => $"{row.Tenant?.Value ?? 0}/{row.Name}");
    }

    public async Task<Outcome<TokenView>> FindAsync(
        Caller caller, string name, string? tenant, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ReadAccess) is { } denied)
        {
            return denied;
        }

        var found = await FindRowAsync(caller, name, tenant, cancellationToken);
        return found.IsRefused ? found.Refusal : View(found.Value);
    }

    public async Task<Outcome<TokenView>> AddAsync(Caller caller, NewToken wanted, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeTenant) is { } denied)
        {
            return denied;
        }

        if (Check(caller, wanted) is { } invalid)
        {
            return invalid;
        }

        var grant = await Grant.ResolveAsync(caller, wanted.Role, wanted.Tenant, lookup, cancellationToken);
        if (grant.IsRefused)
        {
            return grant.Refusal;
        }

        var (role, tenant) = grant.Value;
        var isForScim = IsScope(wanted, "scim");
        if (isForScim && CheckScim(role) is { } unfit)
        {
            return unfit;
        }

        var canWrite = !IsScope(wanted, "read");
        var expires = wanted.Expires ?? caller.Expires;
        var row = new TokenRow(wanted.Name, tenant.Id, (int)role, canWrite, time.GetUtcNow(), caller.Name, expires)
        {
            TenantName = tenant.Name, IsForScim = isForScim, Maker = caller.Maker,
        };
        var token = BearerTokens.Make(isForScim);
        var view = View(row);
        using var audit = caller.Audit("token.add", tenant.Id, row.Name).Set("role", null, view.Role)
            .Set("scope", null, view.Scope).Set("expires", null, view.Expires);
        var change = await store.AddAsync(row, BearerTokens.Digest(token), cancellationToken);
        var refusal = Refusal.From(
            change, "token", row.Name, $"There are already {TokenStore.PerTenantMax} tokens. Revoke one first.",
            ErrorCodes.LimitReached);
        if (refusal is not null)
        {
            return refusal;
        }

        return view with { Token = token };
    }

    public async Task<Refusal?> RevokeAsync(
        Caller caller, string name, string? tenant, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeTenant) is { } denied)
        {
            return denied;
        }

        var found = await FindRowAsync(caller, name, tenant, cancellationToken);
        if (found.Value is not { } row)
        {
            return found.Refusal;
        }

        using var audit = caller.Audit("token.revoke", row.Tenant, row.Name).Set("role", View(row).Role, null)
            .Set("scope", View(row).Scope, null);
        return Refusal.From(await store.RemoveAsync(row, cancellationToken), "token", name);
    }

    private static bool IsScope(NewToken token, string scope) =>
        scope.Equals(token.Scope?.Trim() ?? "write", StringComparison.OrdinalIgnoreCase);

    private static TokenView View(TokenRow row) => new(
        row.Name, ((Role)row.Role).Name(), row.TenantName, ScopeOf(row), row.Created, row.CreatedBy, row.Expires,
        row.LastUsed) { Stopped = row.IsStopped };

    private static string ScopeOf(TokenRow row) => row switch
    {
        { IsForScim: true } => "scim",
        { CanWrite: true } => "write",
        _ => "read",
    };

    private Refusal? Check(Caller caller, NewToken wanted)
    {
        var isKnownScope = IsScope(wanted, "read") || IsScope(wanted, "write") || IsScope(wanted, "scim");
        if (!isKnownScope)
        {
            return Refusal.Invalid("The scope", "Use read, write or scim.");
        }

        if (wanted.Expires <= time.GetUtcNow())
        {
            return Refusal.Invalid("The expiry", "Use a time in the future.");
        }

        if (caller.RequireLasting("create one that expires later", wanted.Expires ?? caller.Expires) is { } denied)
        {
            return denied;
        }

        return Grant.CheckName(wanted.Name);
    }

    private static Refusal? CheckScim(Role role) =>
        role != Role.TenantAdministrator
            ? Refusal.Invalid("The scope", "A token for SCIM needs a tenant and the role tenant-admin.")
            : null;

    /// <summary>Without a tenant, the host finds its own token of this name, or else the only one.</summary>
    private async Task<Outcome<TokenRow>> FindRowAsync(
        Caller caller, string name, string? tenant, CancellationToken cancellationToken)
    {
        var scope = await lookup.FindScopeAsync(caller, tenant, cancellationToken);
        if (scope.IsRefused)
        {
            return scope.Refusal;
        }

        var rows = await store.FindAsync(scope.Value.Id, name, cancellationToken);
        return rows switch
        {
            [] => Refusal.NotFound("token", name),
            [{ Tenant: not null }, _] => Refusal.Conflict(
                "Several tenants have such a token", "Name the tenant (--tenant on the command line)."),
            _ => rows[0],
        };
    }
}
