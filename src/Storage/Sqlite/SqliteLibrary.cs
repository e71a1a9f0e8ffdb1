using SQLitePCL;

namespace MailCluster.Storage.Sqlite;

/// <summary>
/// Loads the SQLite library that is shipped with the program. The system's library is not used, because distributions
/// keep old versions that have a bug that corrupts databases.
/// </summary>
internal static class SqliteLibrary
{
    private static readonly Lock Gate = new();
    private static bool _loaded;

    /// <summary>Loads the library once per process. Later calls do nothing.</summary>
    /// <exception cref="StoreOpenException">The library is missing, or was replaced by an unsafe version.</exception>
    public static void Load()
    {
        lock (Gate)
        {
            if (_loaded)
            {
                return;
            }

            try
            {
                raw.SetProvider(new SQLite3Provider_e_sqlite3());
            }
            catch (Exception missing) when (missing is DllNotFoundException or BadImageFormatException)
            {
                throw new StoreOpenException(
                    $"The bundled SQLite library (e_sqlite3) is missing from {AppContext.BaseDirectory}, or was built "
                        + "for another platform. Reinstall MailCluster with all of its files.",
                    missing);
            }

            if (!ResetsLogSafely(raw.sqlite3_libversion_number()))
            {
                throw new StoreOpenException(
                    $"The SQLite library in use is {raw.sqlite3_libversion().utf8_to_string()}, which can damage the "
                        + "database (https://sqlite.org/wal.html, \"The WAL-Reset Bug\"). 3.51.3 or newer is required. "
                        + "Restore the library that is shipped with MailCluster.");
            }

            // The memory statistics are unused and take a lock for each allocation (SQLITE_CONFIG_MEMSTATUS).
            _ = raw.sqlite3_config(raw.SQLITE_CONFIG_MEMSTATUS, 0);
            _loaded = true;
        }
    }

    /// <summary>
    /// True if the version has the fix for the WAL-reset bug: a write that restarts the log during a checkpoint can be
    /// skipped by the next checkpoint. It was fixed in 3.51.3, and backported to 3.50.7 and 3.44.6
    /// (https://sqlite.org/wal.html).
    /// </summary>
    /// <param name="version">As in SQLITE_VERSION_NUMBER: 3051003 is 3.51.3.</param>
    internal static bool ResetsLogSafely(int version) =>
        version is >= 3_051_003 or (>= 3_050_007 and < 3_051_000) or (>= 3_044_006 and < 3_045_000);
}
