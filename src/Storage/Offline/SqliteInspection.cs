using MailCluster.Actors.Storage;
using MailCluster.Storage.History;
using MailCluster.Storage.Sqlite;
using MailCluster.Storage.Upgrades;
using Microsoft.Extensions.Logging.Abstractions;

namespace MailCluster.Storage.Offline;

internal sealed class SqliteInspection : StoreInspection
{
    private const int CacheKibibytes = 1024;
    private static readonly TimeSpan BusyTimeout = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly Database _database;
    private readonly string _file;

    private SqliteInspection(Database database, string file) => (_database, _file) = (database, file);

    public long FileBytes => new FileInfo(_file).Length;

    /// <summary>Returns null if the directory has no database.</summary>
    /// <exception cref="StoreOpenException">The database cannot be read, or belongs to another program.</exception>
    public static SqliteInspection? Open(string dataDirectory) =>
        OpenFile(Path.Combine(Path.GetFullPath(dataDirectory), DataDirectory.DatabaseName));

    /// <summary>Opens a store's file or a backup. Returns null if the file does not exist.</summary>
    /// <exception cref="StoreOpenException">The database cannot be read, or belongs to another program.</exception>
    public static SqliteInspection? OpenFile(string file)
    {
        if (!File.Exists(file))
        {
            return null;
        }

        SqliteLibrary.Load();
        Database? database = null;
        try
        {
            database = Database.Open(file, create: false, CacheKibibytes, BusyTimeout, isReadOnly: true);
            Migrator.RefuseForeign(database);
            var freeList = new FreeList();
            freeList.Read(database);
            return new SqliteInspection(database, file)
            {
                Description = $"SQLite {file}",
                NewestVersion = Migrator.NewestVersion,
                Schema = SqliteSqlEngine.Completed(SchemaState.ReadAsync(new SqliteQueries(database), isSqlite: true)),
                ReusableBytes = freeList.Octets,
            };
        }
        catch (Exception thrown)
        {
            database?.Dispose();
            if (thrown is SqliteFault fault)
            {
                throw StoreFile.Explain(file, fault);
            }

            throw;
        }
    }

    /// <summary>Reads the whole file. Returns the first damage that SQLite finds, or null.</summary>
    public string? FindDamage() =>
        Read(() => _database.ScalarText("PRAGMA quick_check(1)")) is not "ok" and var damage ? damage : null;

    public override Task<string?> FindRollbackAsync(CancellationToken cancellationToken)
    {
        // The position file is read first: a running node writes it only after the commit that it names.
        var directory = Path.GetDirectoryName(_file)!;
        var remembered = new PositionFile(directory, NullLogger.Instance).Read();
        return Task.FromResult(
            Read(() => SqliteHistory.Read(_database, _file)).RefusalOf(remembered, SqliteHistory.Node, directory));
    }

    public override ValueTask<T> ReadAsync<T>(
        Func<ISqlSession, ValueTask<T>> read, CancellationToken cancellationToken) =>
        new(Read(() => SqliteSqlEngine.Completed(read(new SqliteQueries(_database)))));

    public override ValueTask DisposeAsync()
    {
        _database.Dispose();
        return ValueTask.CompletedTask;
    }

    private T Read<T>(Func<T> read)
    {
        try
        {
            lock (_gate)
            {
                return read();
            }
        }
        catch (SqliteFault fault)
        {
            throw new StoreUnavailableException(fault.Message, fault);
        }
    }
}
