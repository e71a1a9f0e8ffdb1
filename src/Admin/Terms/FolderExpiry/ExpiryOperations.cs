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
        var isValid = LimitText.TryDays(text, FolderExpiryDays.Max, out var value) && value is not null;
        days = isValid && value > 0 ? (int)value : null;
        return isValid;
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
            var old = await store.ReadAsync(tenant.Id, cancellationToken);
            var (trash, junk) = old;
            var wrong = change.Trash is not null && !TryParseDays(change.Trash, out trash) ? "Trash"
                : change.Junk is not null && !TryParseDays(change.Junk, out junk) ? "Junk" : null;
            if (wrong is not null)
            {
                return Refusal.Invalid($"The expiry of {wrong}", $"Use {Forms}.");
            }

            using var audit = caller.Audit("tenant.expiry", tenant.Id, tenant.Name)
                .Set("trashDays", old.Trash, trash).Set("junkDays", old.Junk, junk);
            await store.SetAsync(tenant.Id, new(trash, junk), cancellationToken);
            return (Refusal?)null;
        });
}
