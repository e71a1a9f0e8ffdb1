using System.Globalization;
using MailCluster.Storage.History;
using Microsoft.Extensions.Logging.Abstractions;
using SQLitePCL;

namespace MailCluster.Storage.Sqlite;

/// <summary>
/// Backs up the embedded store to a single file while a node is running, and restores such a file into a data directory
/// that has no store.
/// </summary>
public static class SqliteBackup
{
    /// <summary>8 MiB per step, which a disk writes in a few milliseconds.</summary>
    private const int PagesPerStep = 1024;

    /// <summary>Syncs every 64 MiB. One large sync at the end would also delay the syncs of the running node.</summary>
    private const int StepsPerSync = 8;

    /// <summary>The offset of the file format versions in the header (https://sqlite.org/fileformat2.html).</summary>
    private const int FormatVersions = 18;

    /// <summary>
    /// Writes a snapshot of everything that is committed. The file gets its name only when it is completely on disk.
    /// Until then, and after any failure, there is at most a <c>.partial</c> file.
    /// </summary>
    /// <param name="isReplacing">If false, an existing file of that name is an error.</param>
    /// <param name="copied">Called after each step with the copied and the total bytes.</param>
    /// <returns>The size of the file in bytes.</returns>
    /// <exception cref="StoreOpenException">The backup failed. The message is for the administrator.</exception>
    public static long Write(
        string dataDirectory, string file, bool isReplacing, Action<long, long> copied,
        CancellationToken cancellationToken)
    {
        SqliteLibrary.Load();
        var store = Path.Combine(Path.GetFullPath(dataDirectory), DataDirectory.DatabaseName);
        var target = Path.GetFullPath(file);
        if (!File.Exists(store))
        {
            throw new StoreOpenException($"There is no store in {Path.GetDirectoryName(store)}.");
        }

        if (!isReplacing && File.Exists(target))
        {
            throw new StoreOpenException($"{target} already exists. Choose another file name, or use --replace.");
        }

        var partial = target + ".partial";
        try
        {
            using (var held = Hold(partial))
            {
                Copy(store, partial, held, copied, cancellationToken);
                Finish(held);
            }

            File.Move(partial, target, overwrite: isReplacing);
            return new FileInfo(target).Length;
        }
        catch (Exception thrown)
        {
            if (thrown is not InUseException)
            {
                Delete(partial);
            }

            throw Explain(thrown, store, target);
        }
    }

    /// <summary>
    /// Restores a backup into a data directory that has no store. Mail that arrived after the backup is lost. Its ids
    /// must not be reused, so the counters are advanced as in <see cref="SqliteMailStore.AcceptRestore"/> (invariant
    /// I4).
    /// </summary>
    /// <returns>The number of mailboxes.</returns>
    /// <exception cref="StoreOpenException">No store was created. The message is for the administrator.</exception>
    public static long Restore(
        string file, string dataDirectory, TimeProvider time, Action<long, long> copied,
        CancellationToken cancellationToken)
    {
        SqliteLibrary.Load();
        var source = Path.GetFullPath(file);
        using var directory = DataDirectory.Hold(dataDirectory);
        if (File.Exists(directory.DatabasePath))
        {
            throw new StoreOpenException(
                $"{directory.Root} already contains a store, so nothing was restored. To replace it, first move away "
                    + $"{DataDirectory.DatabaseName} and all files whose names begin with that name.");
        }

        var beside = directory.DatabasePath + ".new";
        try
        {
            DeleteStore(beside);
            using (var held = Hold(beside))
            {
                Copy(source, beside, held, copied, cancellationToken);
            }

            var mailboxes = Adopt(beside, directory, time);
            File.Move(beside, directory.DatabasePath);
            return mailboxes;
        }
        catch (Exception thrown)
        {
            DeleteStore(beside);
            throw Explain(thrown, source, directory.DatabasePath);
        }
    }

    /// <summary>
    /// Checks the copy's integrity, migrates its schema, and advances its counters so no id is reused.
    /// </summary>
    private static long Adopt(string path, DataDirectory directory, TimeProvider time)
    {
        var options = new SqliteStoreOptions { DataDirectory = directory.Root };
        using var database = StoreFile.Open(path, options, options.WriterCacheKibibytes);
        var fault = database.ScalarText("PRAGMA quick_check(1)");
        if (fault != "ok")
        {
            throw new StoreOpenException($"The backup is damaged, so nothing was restored: {fault}");
        }

        _ = Migrator.Run(database, time.GetUtcNow());
        var mailboxes = SqliteHistory.Accept(
            database, new PositionFile(directory.Root, NullLogger.Instance).Read(), time.GetUtcNow());
        database.CutLog();
        return mailboxes;
    }

    private static void Copy(
        string from, string to, FileStream held, Action<long, long> copied, CancellationToken cancellationToken)
    {
        var timeout = TimeSpan.FromSeconds(10);
        using var source = Database.Open(from, create: false, 1024, timeout, isReadOnly: true);
        if (source.Scalar("SELECT count(*) FROM sqlite_master WHERE name = 'schema_version'") == 0)
        {
            throw new StoreOpenException($"{from} is not a MailCluster store.");
        }

        var pageOctets = source.Scalar("PRAGMA page_size");
        RefuseSmallDisk(to, source.Scalar("PRAGMA page_count") * pageOctets);
        using var copy = Database.Open(to, create: true, 64, timeout);

        // An incomplete copy is deleted, so it needs no journal. Readers are locked out while it is written.
        copy.Execute("PRAGMA journal_mode=OFF");
        copy.Execute("PRAGMA synchronous=OFF");
        var steps = 0;
        source.CopyTo(copy, PagesPerStep, (done, all) =>
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (++steps % StepsPerSync == 0)
            {
                held.Flush(flushToDisk: true);
            }

            copied(done * pageOctets, all * pageOctets);
        });
    }

    /// <summary>Checks the free space first, because a backup that fills the mail disk would stop delivery.</summary>
    private static void RefuseSmallDisk(string file, long octets)
    {
        var free = new DriveInfo(Path.GetDirectoryName(file)!).AvailableFreeSpace;
        if (free < octets)
        {
            throw new StoreOpenException(string.Create(
                CultureInfo.InvariantCulture,
                $"{octets:N0} bytes are needed in {Path.GetDirectoryName(file)}, but only {free:N0} are free."));
        }
    }

    /// <summary>Marks the copy as a database without a write-ahead log, and syncs it to disk.</summary>
    private static void Finish(FileStream held)
    {
        held.Position = FormatVersions;
        held.Write([1, 1]);
        held.Flush(flushToDisk: true);
    }

    /// <summary>
    /// Creates the file so that only its owner can read it, and locks it against a concurrent backup.
    /// </summary>
    private static FileStream Hold(string path)
    {
        var options = new FileStreamOptions
        {
            Mode = FileMode.OpenOrCreate, Access = FileAccess.ReadWrite, Share = FileShare.None, BufferSize = 0,
        };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        FileStream held;
        try
        {
            held = new FileStream(path, options);
        }
        catch (IOException busy) when (File.Exists(path))
        {
            throw new InUseException($"Another program is writing to {path}.", busy);
        }

        held.SetLength(0);
        return held;
    }

    private static Exception Explain(Exception thrown, string from, string to) => thrown switch
    {
        SqliteFault { Code: raw.SQLITE_FULL or raw.SQLITE_IOERR } full => new StoreOpenException(
            $"{to} was not written: the disk is full or has an I/O error. {full.Message}", full),
        SqliteFault { Code: raw.SQLITE_CORRUPT or raw.SQLITE_NOTADB } damaged => new StoreOpenException(
            $"{from} is damaged or is not a MailCluster store. {damaged.Message}", damaged),
        SqliteFault fault => new StoreOpenException($"{from} could not be copied to {to}: {fault.Message}", fault),
        InUseException busy => new StoreOpenException(busy.Message, busy),
        IOException or UnauthorizedAccessException => new StoreOpenException(
            $"{to} was not written: {thrown.Message}", thrown),
        _ => thrown,
    };

    private static void DeleteStore(string path)
    {
        foreach (var suffix in (ReadOnlySpan<string>)["", "-wal", "-shm", "-journal"])
        {
            Delete(path + suffix);
        }
    }

    private static void Delete(string path)
    {
        try
        {
            File.Delete(path);
        }
        catch (Exception kept) when (kept is IOException or UnauthorizedAccessException)
        {
            // A leftover file is recognizable by its name, and the next run overwrites it.
        }
    }

    private sealed class InUseException(string message, Exception inner) : Exception(message, inner);
}
