using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Objects;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage;
using MailCluster.Storage.Backups;
using MailCluster.Storage.ObjectStorage;

namespace MailCluster.Admin.Maintenance.Restores;

/// <summary>
/// The backups that the node's configuration offers. A request can only pick one of them by name, so it never chooses
/// a path or a host.
/// </summary>
/// <param name="directory">The directory with SQLite backup files, or null.</param>
/// <param name="databases">The connection strings of PostgreSQL copies, by name.</param>
/// <param name="bucketCopy">A copy of the bucket, or null. It is only read.</param>
internal sealed class BackupSources(
    string? directory, IReadOnlyDictionary<string, string> databases, ObjectStoreOptions? bucketCopy, TimeProvider time)
{
    public const string NotInBackup = "Not in the backup";

    private const int FilesMax = 1000;

    public bool HasBucketCopy => bucketCopy is not null;

    /// <summary>Lists the databases, and then the newest files. Links and unfinished backups are left out.</summary>
    public IReadOnlyList<BackupView> List() =>
    [
        .. databases.Keys.Order(StringComparer.Ordinal)
            .Select(static name => new BackupView(name, "database", null, null)),
        .. Files().OrderByDescending(static file => file.LastWriteTimeUtc).Take(FilesMax)
            .Select(static file => new BackupView(file.Name, "file", file.LastWriteTimeUtc, file.Length)),
    ];

    /// <summary>Returns null if there is no backup of this name.</summary>
    /// <exception cref="StoreOpenException">The backup cannot be used.</exception>
    public async Task<BackupReader?> OpenAsync(string name, CancellationToken cancellationToken) =>
        databases.TryGetValue(name, out var connection)
            ? await BackupReader.OpenDatabaseAsync(connection, time, cancellationToken)
            : Files().FirstOrDefault(file => file.Name == name) is { } found
                ? await BackupReader.OpenFileAsync(found.FullName, cancellationToken)
                : null;

    /// <summary>Finds a tenant, or else a mailbox, in a backup.</summary>
    /// <exception cref="StoreUnavailableException">The backup is damaged.</exception>
    public static async Task<Outcome<BackupSelection>> SelectAsync(
        BackupReader backup, NewRestore wanted, CancellationToken cancellationToken)
    {
        var tenant = wanted.Tenant;
        var mailbox = wanted.Mailbox;
        var found = tenant is not null ? await backup.FindTenantAsync(tenant, cancellationToken)
            : MailAddressText.TrySplit(mailbox!, out var localPart, out var domain, out _)
                ? await backup.FindMailboxAsync(localPart, domain, cancellationToken)
                : null;
        if (found is null)
        {
            return Lacks($"{(tenant is null ? "mailbox" : "tenant")} {tenant ?? mailbox}");
        }

        if (wanted.Folder is not { } folder)
        {
            return found;
        }

        var limited = FolderName.IsValid(folder) ? await backup.LimitAsync(found, folder, cancellationToken) : null;
        return limited is not null ? limited : Lacks($"folder {folder} for {tenant ?? mailbox}");

        static Refusal Lacks(string what) => new(
            RefusalKind.NotFound, NotInBackup,
            $"The backup has no {what}. Use the name that it had when the backup was made.");
    }

    /// <summary>Refuses a copy of the bucket that does not answer, or that belongs to another store.</summary>
    public async Task<Refusal?> CheckBucketCopyAsync(Bucket? bucket, CancellationToken cancellationToken)
    {
        const string Title = "The copy of the bucket cannot be used";
        if (bucketCopy is null || bucket is null)
        {
            return Refusal.Conflict(Title, "Set Store.Objects and Restore.BucketCopy on this node, and restart it.");
        }

        try
        {
            using var copy = OpenBucketCopy();
            var page = await copy.ListAsync(ObjectNames.PrefixOf(bucket.Ownership.Store), null, cancellationToken);
            return page.Count > 0
                ? null
                : Refusal.Conflict(Title, $"{bucketCopy.Location} has no object of this store.");
        }
        catch (ObjectStoreException failure)
        {
            return Refusal.Conflict(Title, failure.Message);
        }
    }

    /// <exception cref="ObjectStoreException">The credentials cannot be read.</exception>
    public IObjectStore OpenBucketCopy() => ObjectStores.Open(bucketCopy!);

    private IEnumerable<FileInfo> Files() => !Directory.Exists(directory) ? []
        : new DirectoryInfo(directory).EnumerateFiles(
                "*", new EnumerationOptions { AttributesToSkip = FileAttributes.ReparsePoint | FileAttributes.Hidden })
            .Where(static file => !file.Name.EndsWith(".partial", StringComparison.Ordinal));
}
