using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Text;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Migration.Settings;

/// <summary>The settings of one owner in an export. An owner with many rows has several entries.</summary>
/// <param name="Domain">Null for the tenant's own settings.</param>
/// <param name="User">The local part, or null for the settings of the domain or the tenant.</param>
internal sealed record SettingsEntry(SavedSettings Tables, string? Domain = null, string? User = null)
{
    internal OwnerKind Kind => Domain is null ? OwnerKind.Tenant : User is null ? OwnerKind.Domain : OwnerKind.User;

    internal int Rows => Tables.Values.Sum(static rows => rows.Count);
}

/// <summary>The tenant that receives an import.</summary>
/// <param name="Id">Is <see cref="SettingsOwner.Absent"/> in a dry run for a new tenant.</param>
/// <param name="Domains">All domains of the export.</param>
internal sealed record ImportTarget(TenantId Id, string Name, IReadOnlyList<string> Domains, ImportedExport Export);

/// <summary>Reads the settings for an export, and writes those of an import.</summary>
internal sealed class SettingsStore(ISqlEngine engine, SecretProtector secrets, TimeProvider time)
{
    /// <summary>Returns the settings with their secrets in the clear.</summary>
    public async ValueTask<SavedSettings> ReadAsync(SettingsOwner owner, CancellationToken cancellationToken)
    {
        var settings = await engine.ReadAsync(session => SettingsReader.ReadAsync(session, owner), cancellationToken)
            .ConfigureAwait(false);
        settings.Decrypt(owner.Kind, secrets);
        return settings;
    }

    public ValueTask<TenantRoster> ReadRosterAsync(TenantRecord tenant, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => TenantRoster.ReadAsync(session, tenant), cancellationToken);

    /// <summary>Applies the entries in one transaction. Owners outside the target are left out (I9).</summary>
    /// <param name="committing">Receives the notes before the commit.</param>
    public Task<List<SettingNote>> ImportAsync(
        ImportTarget target, IReadOnlyList<SettingsEntry> entries, WriteOptions options,
        Action<List<SettingNote>> committing, CancellationToken cancellationToken)
    {
        var notice = ChangeNotice.OfEach(entries, entry => entry.Domain is { } domain
            ? ChangeNotice.OfDomain(domain, SettingsOwner.AllTopics)
            : ChangeNotice.Of(target.Id, SettingsOwner.AllTopics));
        return options.IsDryRun ? engine.ReadAsync(RunAsync, cancellationToken).AsTask() : engine.ChangeAsync(
            DirectoryScope.Of(target.Id), RunAsync,
            notes => notes.Exists(static note => note.Problem is null) ? notice : default,
            cancellationToken);

        async ValueTask<List<SettingNote>> RunAsync(ISqlSession session)
        {
            List<SettingNote> notes = [];
            var present = (await session.ListAsync(
                "SELECT id, name FROM domain WHERE tenant = $1",
                row => new DomainRecord(new(row.Number(0)), target.Id, row.Text(1)), target.Id.Value)
                .ConfigureAwait(false)).ToLookup(static domain => DomainName.ToAscii(domain.Name));
            var exported = target.Domains.Select(DomainName.ToAscii).ToHashSet();
            var terms = options with { HasOtherDomains = present.Any(domain => !exported.Contains(domain.Key)) };
            var gate = new ImportGate(session, new(session, target.Id.Value, time.GetUtcNow()), target.Export);
            if (options.IsDryRun && target.Export.Id.Length > 0)
            {
                // The dry run of the users has recorded nothing.
                await gate.BeginAsync(exported.Select(name => (name, present[name].FirstOrDefault())), hasUsers: true)
                    .ConfigureAwait(false);
            }

            var retentions = OwnRetentions.None;
            if (!options.IsDryRun && entries.Any(static entry => entry.Kind != OwnerKind.User))
            {
                retentions = await OwnRetentions.OfTenantAsync(session, target.Id.Value).ConfigureAwait(false);
            }

            foreach (var entry in entries)
            {
                var name = entry.Kind == OwnerKind.User ? $"{entry.User}@{entry.Domain}" : entry.Domain ?? target.Name;
                if (await FindAsync(session, target, entry, terms).ConfigureAwait(false) is { } id)
                {
                    notes.AddRange(await new SettingsWriter(session, new(entry.Kind, id, name), terms, gate)
                        .WriteAsync(entry.Tables).ConfigureAwait(false));
                }
                else
                {
                    notes.Add(new(name, "all settings", $"the tenant {target.Name} has no such user or domain"));
                }
            }

            if (!options.IsDryRun)
            {
                await retentions.KeepAsync(session).ConfigureAwait(false);
                await gate.BeginSettingsAsync().ConfigureAwait(false);
                await gate.Ledger.SaveAsync().ConfigureAwait(false);
            }

            committing(notes);
            return notes;
        }
    }

    private static async ValueTask<long?> FindAsync(
        ISqlSession session, ImportTarget target, SettingsEntry entry, WriteOptions options)
    {
        if (entry.Domain is not { } name)
        {
            return target.Id.Value;
        }

        var domain = await session.FindDomainAsync(name).ConfigureAwait(false)
            ?? await session.FindDomainAsync(ImportPlan.OtherForm(name)).ConfigureAwait(false);
        long? id = domain is null || domain.Tenant != target.Id ? null
            : entry.User is null ? domain.Id.Value
            : await session.FindAccountAsync(entry.User, domain.Name).ConfigureAwait(false) is { } user
                && user.Tenant == target.Id ? user.Id.Value : null;
        return id ?? (options.IsDryRun ? SettingsOwner.Absent : null);
    }
}
