using MailCluster.Actors.Mailboxes;
using MailCluster.Admin.Operations;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Admin.Terms.FolderExpiry;

/// <summary>Manages how long a tenant's messages stay in Trash and Junk.</summary>
internal sealed class ExpiryOperations(CallerDirectory lookup, FolderExpiryStore store)
{
    public static readonly string Forms = $"1 to {FolderExpiryDays.Max} days, such as 30, 30d or 4w, or none";

    /// <param name="days">Null for "none".</param>
    public static bool TryParseDays(string text, out int? days)
    {
        days = null;

        // The value is null for "inherit", which a tenant cannot choose here.
        if (!LimitText.TryDays(text, FolderExpiryDays.Max, out var value) || value is null)
        {
            return false;
        }

        if (value > 0)
        {
            days = (int)value;
        }

        return true;
    }

    public Task<Outcome<ExpiryView>> FindAsync(Caller caller, string name, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ReadTenant, name, cancellationToken).RunAsync<ExpiryView>(async tenant =>
        {
            var days = await store.ReadAsync(tenant.Id, cancellationToken);
            return new ExpiryView(days.Trash, days.Junk);
        });

    public Task<Refusal?> SetAsync(
        Caller caller, string name, ExpiryChange change, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ChangeTenant, name, cancellationToken).RunAsync(async tenant =>
        {
            int? trash = null;
            if (change.Trash is not null && !TryParseDays(change.Trash, out trash))
            {
                return InvalidExpiry("Trash");
            }

            int? junk = null;
            if (change.Junk is not null && !TryParseDays(change.Junk, out junk))
            {
                return InvalidExpiry("Junk");
            }

            using var audit = caller.Audit("tenant.expiry", tenant.Id, tenant.Name);
            await store.SetAsync(tenant.Id, ApplyAndRecord, cancellationToken);
            return null;

            FolderExpiryDays ApplyAndRecord(FolderExpiryDays old)
            {
                var trashDays = change.Trash is null ? old.Trash : trash;
                var junkDays = change.Junk is null ? old.Junk : junk;
                audit.Set("trashDays", old.Trash, trashDays).Set("junkDays", old.Junk, junkDays);
                return new(trashDays, junkDays);
            }
        });

    private static Refusal InvalidExpiry(string folder) => Refusal.Invalid($"The expiry of {folder}", $"Use {Forms}.");
}
