using MailCluster.Actors.Storage;
using MailCluster.Admin.Access.Administrators;
using MailCluster.Admin.Operations;
using MailCluster.Storage.Stores.Access;

namespace MailCluster.Admin.Access.SecondFactors;

/// <summary>Shows and resets the second factors of other people, and sets a tenant's requirement.</summary>
internal sealed class SecondFactorOperations(
    CallerDirectory lookup, SecondFactorStore store, AdministratorStore administrators)
{
    private static readonly Refusal s_notOwn =
        Refusal.Forbidden("You cannot reset your own second factor. Remove single factors in the console instead.");

    public Task<Outcome<SecondFactorsView>> FindAsync(
        Caller caller, string address, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ReadMailbox, address, cancellationToken)
        .RunAsync<SecondFactorsView>(async user =>
            SecondFactorsView.Of(
                await store.ListAsync(user.Id.Value, cancellationToken), user.TenantRequiresSecondFactor));

    public async Task<Refusal?> ResetUserAsync(Caller caller, string address, CancellationToken cancellationToken)
    {
        if (caller.Role == Role.User)
        {
            return s_notOwn;
        }

        if (caller.Require(Permission.ResetPassword) is { } denied)
        {
            return denied;
        }

        if (await lookup.FindUserAsync(caller, address, cancellationToken) is not { } user)
        {
            return Refusal.NotFound("user", address);
        }

        if (caller.RequireForCredentials(user) is { } isMaster)
        {
            return isMaster;
        }

        using var audit = caller.Audit("second-factor.reset", user);
        return Refusal.From(await ResetAsync(user.Id.Value, audit, cancellationToken), "user", address);
    }

    public async Task<Refusal?> ResetAdministratorAsync(Caller caller, string name, CancellationToken cancellationToken)
    {
        var found = await AdministratorOperations.FindToChangeAsync(caller, name, administrators, cancellationToken);
        if (found.Value is not { } row)
        {
            return found.Refusal;
        }

        if (row.Id == caller.Administrator)
        {
            return s_notOwn;
        }

        using var audit = caller.Audit("second-factor.reset", row.Tenant, row.Name);
        return Refusal.From(await ResetAsync(-row.Id, audit, cancellationToken), "administrator", name);
    }

    /// <summary>A tenant cannot lift a requirement that the host has set.</summary>
    public Task<Refusal?> RequireAsync(
        Caller caller, string name, bool isRequired, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ChangeTenant, name, cancellationToken).RunAsync(async tenant =>
        {
            using var audit = caller.Audit("second-factor.require", tenant.Id, tenant.Name)
                .Set("required", tenant.RequiresSecondFactor, isRequired);
            var change = await store.RequireAsync(tenant.Id, isRequired, caller.IsHost, cancellationToken);
            if (!isRequired && change != DirectoryChange.Done)
            {
                return Refusal.Forbidden("The host requires a second factor for this tenant.");
            }

            return null;
        });

    private Task<DirectoryChange> ResetAsync(long owner, AuditScope audit, CancellationToken cancellationToken) =>
        store.ChangeAsync(
            owner,
            rows =>
            {
                audit.Set("factors", SecondFactorsView.Of(rows, false).Factors.Select(static one => one.Name), null);
                return [];
            },
            cancellationToken);
}
