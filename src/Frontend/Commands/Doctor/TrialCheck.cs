using MailCluster.Actors.Storage;
using MailCluster.Frontend.Options;
using MailCluster.Objects;
using MailCluster.Storage.ObjectStorage;
using MailCluster.Storage.Offline;

namespace MailCluster.Frontend.Commands.Doctor;

/// <summary>Reports that a node with these settings runs as a trial restore.</summary>
internal static class TrialCheck
{
    public const string Name = "trial";

    /// <param name="store">Null if there is no usable store.</param>
    public static async Task<List<Finding>> RunAsync(
        DoctorContext context, StoreInspection? store, CancellationToken cancellationToken)
    {
        var isCopy = store is not null && context.Options.Store.Objects is { ReadOnly: true } options
            && await IsCopyAsync(context, options, store, cancellationToken);
        return new TrialRestore(context.Options.Restore.IsTrial, () => isCopy).Warning is { } warning
            ? [Finding.Warning("Restore.Trial", warning, TrialRestore.Remedy)] : [];
    }

    private static async Task<bool> IsCopyAsync(
        DoctorContext context, ObjectStoreOptions options, StoreInspection store, CancellationToken cancellationToken)
    {
        BucketOwnership? ownership = null;
        try
        {
            using var objects = ObjectStores.Open(options);
            var isSqlite = context.Options.Store.Kind == StoreKind.Sqlite;
            ownership = new(
                store, objects, isSqlite ? BodyStorage.DirectoryOf(context.DataDirectory) : null, context.Time);
            _ = await ownership.IdentifyAsync(cancellationToken);
            _ = await ownership.RenewAsync(isReadOnly: true, cancellationToken);
        }
        catch (Exception e) when (e is ObjectStoreException or StoreUnavailableException)
        {
            // The check of the object store reports the failure.
        }

        return ownership is { IsCopy: true };
    }
}
