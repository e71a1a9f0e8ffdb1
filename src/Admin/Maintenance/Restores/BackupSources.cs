using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Storage;
using MailCluster.Storage.Backups;

namespace MailCluster.Admin.Maintenance.Restores;

/// <summary>
/// The backups that the node's configuration offers. A request can only pick one of them by name, so it never chooses
/// a path or a host.
/// </summary>
/// <param name="directory">The directory with SQLite backup files, or null.</param>
/// <param name="databases">The connection strings of PostgreSQL copies, by name.</param>
internal sealed class BackupSources(string? directory, IReadOnlyDictionary<string, string> databases, TimeProvider time)
{
    public const string NotInBackup = "Not in the backup";

    private const int FilesMax = 1000;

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
        BackupReader backup, string? tenant, string? mailbox, CancellationToken cancellationToken)
    {
        var found = tenant is not null ? await backup.FindTenantAsync(tenant, cancellationToken)
            : MailAddressText.TrySplit(mailbox!, out var localPart, out var domain, out _)
                ? await backup.FindMailboxAsync(localPart, domain, cancellationToken)
                : null;
        return found is not null ? found : new Refusal(
            RefusalKind.NotFound, NotInBackup,
            $"The backup has no {(tenant is null ? "mailbox" : "tenant")} {tenant ?? mailbox}. Use the name that it "
            + "had when the backup was made.");
    }

    private IEnumerable<FileInfo> Files() => !Directory.Exists(directory) ? []
        : new DirectoryInfo(directory).EnumerateFiles(
                "*", new EnumerationOptions { AttributesToSkip = FileAttributes.ReparsePoint | FileAttributes.Hidden })
            .Where(static file => !file.Name.EndsWith(".partial", StringComparison.Ordinal));
}
