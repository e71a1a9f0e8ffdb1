using MailCluster.Shared;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Secrets;

namespace MailCluster.Storage.Stores.Migration.Settings;

/// <summary>Reads and replaces the declared settings of one owner, for a move between clusters.</summary>
internal sealed class MovedSettingStore(ISqlEngine engine, SecretProtector secrets)
{
    public ValueTask<MovedSettings> ReadAsync(SettingsOwner owner, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            async session =>
            {
                var all = await ReadAsync(session, owner, CopiedTable.OfMove(owner.Kind)).ConfigureAwait(false);
                foreach (var (feature, table) in Features.All.SelectMany(
                    each => each.Tables.Where(part => part.IsNamedByMove && part.Owner == owner.Kind),
                    static (each, part) => (each.Name, part)))
                {
                    if (await session.NumberAsync($"SELECT 1 FROM {table.Name} WHERE {table.Where} LIMIT 1", owner.Id)
                        .ConfigureAwait(false) is not null)
                    {
                        all.LeftOut.Add($"{feature}: {table.Reason}");
                    }
                }

                return all;
            },
            cancellationToken);

    /// <summary>Applies the changes in their order, in one transaction. Returns one note for each.</summary>
    /// <param name="domain">The owner's domain, or null for the tenant.</param>
    /// <param name="committing">Receives the notes before the commit.</param>
    public Task<List<SettingNote>> ReplaceAsync(
        TenantId tenant, string? domain, SettingsOwner owner, IReadOnlyList<MovedSetting> changes, WriteOptions options,
        Action<List<SettingNote>> committing, CancellationToken cancellationToken)
    {
        var notice = owner.ToNotice().And(ChangeNotice.OfGroups(tenant, domain ?? ""));
        return engine.ChangeAsync(DirectoryScope.Of(tenant), RunAsync, _ => notice, cancellationToken);

        async ValueTask<List<SettingNote>> RunAsync(ISqlSession session)
        {
            var tables = changes.Select(change => change.TableFor(owner.Kind)).OfType<CopiedTable>().Distinct();
            var present = (await ReadAsync(session, owner, tables).ConfigureAwait(false)).Settings
                .ToDictionary(static setting => setting.Id);
            var (replacer, notes) = (new SettingReplacer(session, owner, options), new List<SettingNote>());
            foreach (var change in changes)
            {
                var old = present.GetValueOrDefault(change.Id);
                var problem = change.TableFor(owner.Kind) is not { } copied ? "this version does not know it"
                    : old?.Digest != change.Digest ? "it has just been changed here"
                    : await replacer.ReplaceAsync(copied, change.Key, old?.Rows ?? [], change.Rows)
                        .ConfigureAwait(false);
                notes.Add(new(owner.Name, change.Name, problem));
            }

            committing(notes);
            return notes;
        }
    }

    /// <summary>Makes all earlier sync tokens of a collection invalid, including those of the old cluster.</summary>
    public Task ExpireSyncTokensAsync(MailboxId mailbox, long collection, CancellationToken cancellationToken) =>
        engine.WriteAsync(
            session => session.RunAsync(
                "UPDATE collection SET floor = version WHERE mailbox = $1 AND id = $2", mailbox.Value, collection),
            cancellationToken);

    private async ValueTask<MovedSettings> ReadAsync(
        ISqlSession session, SettingsOwner owner, IEnumerable<CopiedTable> tables)
    {
        var all = new MovedSettings([], []);
        foreach (var copied in tables)
        {
            var table = copied.Table;
            var rows = await SettingsReader.ListAsync(session, copied, null, table.Where, [owner.ValueIn(table)])
                .ConfigureAwait(false);
            new SavedSettings { [table.Name] = [.. rows] }.Decrypt(owner.Kind, secrets);
            all.Settings.AddRange(MovedSetting.Of(copied, rows.Where(row => !table.IsOfServer(row))));
            if (rows.FirstOrDefault(table.IsOfServer) is { } staying && table.FindObstacle is { } find
                && await find(session, staying).ConfigureAwait(false) is { } reason)
            {
                all.LeftOut.Add($"{copied.Feature}: {reason}");
            }
        }

        return all;
    }
}
