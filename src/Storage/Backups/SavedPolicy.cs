using MailCluster.Actors.JunkControl;
using MailCluster.Shared;

namespace MailCluster.Storage.Backups;

internal sealed record SavedSender(string Pattern, bool Allows, long Added);

/// <summary>The sender list of a user or a tenant, and a tenant's quarantine setting.</summary>
/// <param name="KeepFor">The time in the quarantine in milliseconds, or null if there is none.</param>
internal sealed record SavedPolicy(SavedSender[] Senders, long? KeepFor)
{
    public static ValueTask<SavedPolicy?> OfUserAsync(ISqlSession backup, BackupSchema schema, long user) =>
        ReadAsync(backup, schema, ListOwner.Of(new MailboxId(user)));

    public static ValueTask<SavedPolicy?> OfTenantAsync(ISqlSession backup, BackupSchema schema, long tenant) =>
        ReadAsync(backup, schema, ListOwner.Of(new TenantId(tenant)));

    public ValueTask InsertAsync(ISqlSession session, MailboxId user) => InsertAsync(session, ListOwner.Of(user));

    public ValueTask InsertAsync(ISqlSession session, TenantId tenant) => InsertAsync(session, ListOwner.Of(tenant));

    /// <returns>Null if the owner has neither.</returns>
    private static async ValueTask<SavedPolicy?> ReadAsync(ISqlSession backup, BackupSchema schema, ListOwner owner)
    {
        if (!schema.Has("user_sender.pattern"))
        {
            return null;
        }

        var (table, column, id) = SenderListStore.OwnerColumnOf(owner);
        var senders = await backup.ListAsync(
            $"SELECT pattern, allows, added FROM {table} WHERE {column} = $1",
            static row => new SavedSender(row.Text(0), row.Number(1) != 0, row.Number(2)), id).ConfigureAwait(false);
        var keepFor = !owner.IsTenant ? null
            : await backup.NumberAsync("SELECT keep_for FROM tenant_quarantine WHERE tenant = $1", id)
                .ConfigureAwait(false);
        return senders.IsEmpty && keepFor is null ? null : new([.. senders], keepFor);
    }

    private async ValueTask InsertAsync(ISqlSession session, ListOwner owner)
    {
        var (table, column, id) = SenderListStore.OwnerColumnOf(owner);
        await session.InsertAsync(
            table,
            [
                new(column, Array.ConvertAll(Senders, _ => id)),
                new("pattern", Array.ConvertAll(Senders, static sender => sender.Pattern)),
                new("allows", Array.ConvertAll(Senders, static sender => sender.Allows ? 1L : 0L)),
                new("added", Array.ConvertAll(Senders, static sender => sender.Added)),
            ],
            "ON CONFLICT DO NOTHING").ConfigureAwait(false);
        if (KeepFor is not null)
        {
            _ = await session.RunAsync("INSERT INTO tenant_quarantine (tenant, keep_for) VALUES ($1, $2)", id, KeepFor)
                .ConfigureAwait(false);
        }
    }
}
