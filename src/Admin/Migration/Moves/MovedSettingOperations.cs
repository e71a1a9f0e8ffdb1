using MailCluster.Admin.Migration.Exports;
using MailCluster.Admin.Operations;
using MailCluster.Shared;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Migration.Settings;

namespace MailCluster.Admin.Migration.Moves;

/// <summary>Reads and replaces settings for a move. They include secrets, so only the host may do either.</summary>
internal sealed class MovedSettingOperations(
    CallerDirectory lookup, MovedSettingStore store, SettingsStore exported, SecretProtector secrets, AuditLog auditLog)
{
    public Task<Outcome<TenantRoster>> ListAsync(Caller caller, string name, CancellationToken cancel) =>
        lookup.Tenant(caller, Permission.ChangeHost, name, cancel).RunAsync<TenantRoster>(
            async tenant => await exported.ReadRosterAsync(new(tenant.Id, tenant.Name), cancel));

    public async Task<Outcome<MovedSettings>> ReadAsync(
        Caller caller, string kind, string name, bool withRows, CancellationToken cancel)
    {
        var found = await FindAsync(caller, kind, name, cancel);
        if (found.IsRefused)
        {
            return found.Refusal;
        }

        var all = await store.ReadAsync(found.Value.Owner, cancel);
        if (!withRows)
        {
            return all with { Settings = all.Settings.ConvertAll(static one => one with { Rows = [] }) };
        }

        using var audit = caller.Audit("settings.export", found.Value.Tenant, found.Value.Owner.Name);
        await auditLog.RecordAsync(audit.Set("secrets", null, true), cancel);
        return all;
    }

    public async Task<Outcome<SettingsImportView>> ReplaceAsync(
        Caller caller, string kind, string name, SettingChanges request, CancellationToken cancel)
    {
        var found = await FindAsync(caller, kind, name, cancel);
        if (found.IsRefused)
        {
            return found.Refusal;
        }

        if (request.Trust && SettingsImportOperations.RequireTrust(caller) is { } denied)
        {
            return denied;
        }

        if (Check(request) is { } invalid)
        {
            return invalid;
        }

        var (tenant, domain, owner) = found.Value;
        var authority = request.Trust ? Authority.Trusted : Authority.Host;
        using var audit = caller.Audit("settings.move", tenant, owner.Name).Set("trust", null, request.Trust);
        var notes = await store.ReplaceAsync(
            tenant, domain, owner, request.Changes, new(authority, false, secrets, SettingChecks.FindProblem),
            all => audit.Set("settings", null, NamesOfApplied(all)), cancel);
        return new SettingsImportView(notes);
    }

    private static string[] NamesOfApplied(IEnumerable<SettingNote> notes) =>
        [.. notes.Where(static note => note.Problem is null).Select(static note => note.Setting)];

    private static Refusal? Check(SettingChanges request)
    {
        List<SavedRow> rows = [.. request.Changes.SelectMany(static change => change.Rows)];
        if (request.Changes.Count > SettingChanges.CountMax || rows.Exists(static row => row.ContainsValue(null!)))
        {
            return Refusal.Invalid(
                "The request", $"Send at most {SettingChanges.CountMax} changes, and no null in a row.");
        }

        return null;
    }

    private async Task<Outcome<Target>> FindAsync(Caller caller, string kind, string name, CancellationToken cancel) =>
        kind switch
        {
            "tenant" => await lookup.Tenant(caller, Permission.ChangeHost, name, cancel).SelectAsync(
                static one => new Target(one.Id, null, new(OwnerKind.Tenant, one.Id.Value, one.Name))),
            "domain" => await lookup.Domain(caller, Permission.ChangeHost, name, cancel).SelectAsync(
                static one => new Target(one.Tenant, one.Name, SettingsOwner.Of(one))),
            "user" => await lookup.User(caller, Permission.ChangeHost, name, cancel).SelectAsync(
                static one => new Target(one.Tenant, one.DomainName, new(OwnerKind.User, one.Id.Value, one.Address))),
            _ => Refusal.NotFound("kind", kind),
        };

    private sealed record Target(TenantId Tenant, string? Domain, SettingsOwner Owner);
}
