using MailCluster.Actors.Storage;
using MailCluster.Frontend.Options;
using MailCluster.Objects;
using MailCluster.Storage.ObjectStorage;
using MailCluster.Storage.Offline;

namespace MailCluster.Frontend.Commands.Doctor;

/// <summary>
/// Checks that the object store answers and belongs to this database. It writes no object, so a store that refuses
/// writes shows only in the bodies that wait to be moved.
/// </summary>
internal sealed class ObjectStoreCheck(DoctorContext context)
{
    public const string Name = "objects";

    /// <param name="store">Null if there is no usable store.</param>
    public async Task<List<Finding>> RunAsync(StoreInspection? store, CancellationToken cancellationToken)
    {
        try
        {
            if (context.Options.Store.Objects is not { } options)
            {
                return store is not null && await store.HasRecentObjectsAsync(cancellationToken)
                    ? [Finding.Error(
                        "Store.Objects", "Some messages are in an object store, but none is configured.",
                        "Give this node the same Store.Objects settings as the others, or it cannot read them.")]
                    : [];
            }

            Finding?[] findings =
            [
                await CheckFileAsync(options.CredentialsFile, "Store.Objects.CredentialsFile"),
                await CheckFileAsync(options.CaFile, "Store.Objects.CaFile"),
                .. await CheckBucketAsync(options, store, cancellationToken),
                store is null ? null : await CheckUnmovedAsync(store, cancellationToken),
                await CheckAgeAsync(options, store, cancellationToken),
            ];
            return [.. findings.OfType<Finding>()];
        }
        catch (StoreUnavailableException e)
        {
            return
            [
                Finding.Error(
                    Name, $"The database failed during the check: {e.Message}", "Check it, and run doctor again."),
            ];
        }
    }

    private static async Task<Finding?> CheckAgeAsync(
        ObjectStoreOptions options, StoreInspection? store, CancellationToken cancellationToken)
    {
        if (store is null || store.Version < store.NewestVersion)
        {
            return null;
        }

        var age = await store.ReadAsync(BucketAge.ReadAsync, cancellationToken);
        return age.Warning is { } warning ? Finding.Warning(options.Location, warning, BucketAge.Remedy) : null;
    }

    /// <summary>A missing file is reported when the client is created.</summary>
    private async Task<Finding?> CheckFileAsync(string? file, string setting) => File.Exists(file)
        ? await context.CheckReadableAsync(file, setting)
        : null;

    private async Task<List<Finding>> CheckBucketAsync(
        ObjectStoreOptions options, StoreInspection? store, CancellationToken cancellationToken)
    {
        var location = options.Location;
        try
        {
            using var objects = ObjectStores.Open(options);
            _ = await objects.ListAsync(BucketOwnership.MarkerName, null, cancellationToken);
            var sqliteDirectory = context.Options.Store.Kind == StoreKind.Sqlite
                ? BodyStorage.DirectoryOf(context.DataDirectory) : null;
            var problem = store is null ? null : await BucketOwnership.InspectAsync(
                objects, read => store.ReadAsync(read, cancellationToken), sqliteDirectory, cancellationToken);
            List<Finding> findings = [];
            if (options.ReadOnly || context.Options.Restore.IsTrial)
            {
                findings.Add(Finding.Warning(
                    location, $"The node only reads objects, and keeps new bodies in the database. {problem}".TrimEnd(),
                    "Turn off Store.Objects.ReadOnly, unless this is a trial restore."));
            }
            else if (problem is not null)
            {
                findings.Add(
                    Finding.Error(location, problem, "Until this is corrected, new bodies are kept in the database."));
            }

            // The rules also act on a bucket that the node only reads.
            if (await objects.AdviseAsync(cancellationToken) is { } advice)
            {
                findings.Add(Finding.Warning(location, advice, "Change the bucket's lifecycle rules at its provider."));
            }

            var good = store is null
                ? "The object store answers."
                : "The object store answers, and no other database owns it.";
            return findings.Count > 0 ? findings : [Finding.Ok(location, good)];
        }
        catch (ObjectStoreException e)
        {
            var remedy = options.Kind == ObjectStoreKind.S3
                ? "Check the server, and Endpoint, Bucket and Region under Store.Objects. If the node gets its "
                    + "credentials from the environment, doctor needs the same variables."
                : "Create or mount the directory, or correct Store.Objects.Directory.";
            return [Finding.Error(location, e.Message, remedy)];
        }
    }

    private async Task<Finding?> CheckUnmovedAsync(StoreInspection store, CancellationToken cancellationToken) =>
        await new UnmovedBodies(store, context.Time).CountAsync(cancellationToken) is > 0 and var count
            ? Finding.Warning(
                Name, $"The database holds {DoctorReport.Count(count, "message")} that could not become objects.",
                "The nodes move them once the object store accepts writes. To see the error, run: "
                + context.Hints.Command("store status"))
            : null;
}
