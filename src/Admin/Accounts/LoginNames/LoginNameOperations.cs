using MailCluster.Actors.Cluster;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Admin.Accounts.LoginNames;

/// <summary>
/// Manages login names and the default domain. All tenants share these names, so only the host changes them.
/// </summary>
internal sealed class LoginNameOperations(
    CallerDirectory lookup, LoginNameStore store, HiddenLogins hidden, UpgradeGate gate)
{
    public const string Feature = "A login name";

    public async Task<Outcome<Page<LoginNameView>>> ListAsync(Caller caller, PageRequest page, CancellationToken cancel)
    {
        if ((caller.Require(Permission.ReadHost) ?? page.Fault) is { } refusal)
        {
            return refusal;
        }

        var rows = await store.ListAsync(page.After ?? "", page.Rows, cancel);
        return new Page<LoginNameView>(
            [.. rows.Select(static row => new LoginNameView(row.Name, row.Holder.Address))],
            rows.Length == page.Rows ? rows[^1].Name : null);
    }

    public Task<Outcome<UserLoginNames>> ListOfUserAsync(Caller caller, string address, CancellationToken cancel) =>
        lookup.User(caller, Permission.ReadMailbox, address, cancel)
            .RunAsync<UserLoginNames>(async user => new UserLoginNames(await store.ListAsync(user.Id, cancel)));

    public Task<Refusal?> AddAsync(Caller caller, string name, string address, CancellationToken cancel) =>
        lookup.User(caller, Permission.ChangeHost, address, cancel).RunAsync(async user =>
        {
            if (LoginNameText.Fold(name) is not { } folded)
            {
                return Refusal.Invalid("The login name", LoginNameText.Rule);
            }

            if (await gate.FindRefusalAsync(Feature, cancel) is { } upgrading)
            {
                return Refusal.Upgrading(upgrading);
            }

            WantedLoginName[] wanted = [new(folded, user.LocalPart, new(user.Domain, user.Tenant, user.DomainName))];
            var warnings = await hidden.ListAsync(wanted, cancel);
            using var audit = caller.Audit("login-name.add", user).Set("name", null, folded);
            var refusal = (await store.AddAsync(wanted, cancel))[0] switch
            {
                LoginNameResult.NoUser => Refusal.NotFound("user", address),
                LoginNameResult.Taken => await RefuseTakenAsync(folded, cancel),
                LoginNameResult.TooMany => Refusal.Full(
                    "Too many login names", $"A user can have {LoginNameText.PerUserMax} login names."),
                _ => null,
            };
            if (refusal is null && warnings.TryGetValue(folded, out var other))
            {
                caller.Warn($"{other} can no longer log in as {folded}, and must use the full address.");
            }

            return refusal;
        });

    public async Task<Refusal?> RemoveAsync(Caller caller, string name, CancellationToken cancel)
    {
        if (caller.Require(Permission.ChangeHost) is { } denied)
        {
            return denied;
        }

        if (LoginNameText.Fold(name) is not { } folded
            || await store.FindHolderAsync(folded, cancel) is not { } holder
            || await lookup.FindUserAsync(caller, holder.Address, cancel) is not { } user)
        {
            return Refusal.NotFound("login name", name);
        }

        using var audit = caller.Audit("login-name.remove", user).Set("name", folded, null);
        return Refusal.From(await store.RemoveAsync(folded, user, cancel), "login name", name);
    }

    public async Task<Outcome<DefaultLoginDomain>> FindDefaultAsync(Caller caller, CancellationToken cancel)
    {
        if (caller.Require(Permission.ReadHost) is { } denied)
        {
            return denied;
        }

        return new DefaultLoginDomain((await store.ReadSettingsAsync(cancel)).DefaultDomain ?? "");
    }

    /// <param name="name">An empty name removes the default.</param>
    public async Task<Refusal?> SetDefaultAsync(Caller caller, string name, CancellationToken cancel)
    {
        if (caller.Require(Permission.ChangeHost) is { } denied)
        {
            return denied;
        }

        var domain = await lookup.FindDomainAsync(caller, name, cancel);
        if (domain is null && name.Length > 0)
        {
            return Refusal.NotFound("domain", name);
        }

        if (domain is not null && await gate.FindRefusalAsync("A default domain", cancel) is { } upgrading)
        {
            return Refusal.Upgrading(upgrading);
        }

        var before = (await store.ReadSettingsAsync(cancel)).DefaultDomain;
        using var audit = caller.Audit("login-name.default-domain", null, "logins").Set("domain", before, domain?.Name);
        await store.SetDefaultAsync(domain?.Id, cancel);
        return null;
    }

    private async Task<Refusal> RefuseTakenAsync(string name, CancellationToken cancel)
    {
        var holder = (await store.FindHolderAsync(name, cancel))?.Address ?? "Another user";
        return Refusal.Taken("The login name is in use", $"{holder} has the login name {name}. Remove it first.");
    }
}
