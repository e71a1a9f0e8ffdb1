using SQLitePCL;

namespace MailCluster.Storage.Sqlite;

/// <summary>
/// The SQLite that comes with the program. That of a system is not used: distributions keep the version they began
/// with, and with it a defect that damages databases.
/// </summary>
internal static class SqliteLibrary
{
    private static readonly Lock Gate = new();
    private static bool _loaded;

    /// <summary>Once per process; later calls cost nothing.</summary>
    /// <exception cref="StoreOpenException">The library is not there, or another was put in its place.</exception>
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

            // Nobody reads its memory statistics, which take a lock for each allocation (SQLITE_CONFIG_MEMSTATUS).
            _ = raw.sqlite3_config(raw.SQLITE_CONFIG_MEMSTATUS, 0);
            _loaded = true;
        }
    }

    /// <summary>
    /// In others a write that begins the log anew during a checkpoint may have the next checkpoint leave out what it
    /// wrote. Mended in 3.51.3, and in 3.50.7 and 3.44.6 of older lines (https://sqlite.org/wal.html).
    /// </summary>
    /// <param name="version">As in SQLITE_VERSION_NUMBER: 3051003 is 3.51.3.</param>
    internal static bool ResetsLogSafely(int version) =>
        version is >= 3_051_003 or (>= 3_050_007 and < 3_051_000) or (>= 3_044_006 and < 3_045_000);
}
