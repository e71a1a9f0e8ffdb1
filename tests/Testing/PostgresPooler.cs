using System.Diagnostics;
using System.Globalization;
using Npgsql;

namespace MailCluster.Testing;

/// <summary>
/// Runs PgBouncer in front of one database of a <see cref="PostgresServer"/>. It exits with the test process.
/// </summary>
public sealed class PostgresPooler : IDisposable
{
    private const string Program = "/usr/sbin/pgbouncer";

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("mailcluster-pooler-");
    private readonly Process _shell;

    /// <param name="database">The connection string of the database.</param>
    /// <param name="mode">"session", "transaction" or "statement".</param>
    /// <param name="more">Further lines of the section [pgbouncer].</param>
    public PostgresPooler(string database, string mode, int poolSize = 100, params string[] more)
    {
        var target = new NpgsqlConnectionStringBuilder(database);
        var port = FreePort.Reserve();
        ConnectionString = new NpgsqlConnectionStringBuilder(database) { Port = port }.ConnectionString;
        var users = Path.Combine(_directory.FullName, "users");
        File.WriteAllText(users, $"\"{target.Username}\" \"{target.Password}\"\n");
        var settings = Path.Combine(_directory.FullName, "pgbouncer.ini");
        File.WriteAllLines(settings,
        [
            "[databases]",
            string.Create(CultureInfo.InvariantCulture, $"* = host={target.Host} port={target.Port}"),
            "[pgbouncer]",
            "listen_addr = 127.0.0.1",
            string.Create(CultureInfo.InvariantCulture, $"listen_port = {port}"),
            "unix_socket_dir =",
            "auth_type = scram-sha-256",
            $"auth_file = {users}",
            $"pool_mode = {mode}",
            string.Create(CultureInfo.InvariantCulture, $"default_pool_size = {poolSize}"),
            .. more,
        ]);
        if (Environment.IsPrivilegedProcess)
        {
            _ = ServerProcess.Run("chown", "-R", "postgres:", _directory.FullName);
        }

        // PgBouncer refuses to run as root. The shell's input closes when the test process exits.
        string[] user = Environment.IsPrivilegedProcess
            ? ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"]
            : [];
        const string Script = "\"$@\" </dev/null >/dev/null 2>&1 & read -r line; kill $!; wait";
        _shell = Process.Start(new ProcessStartInfo("/bin/sh", ["-c", Script, "sh", .. user, Program, settings])
        {
            RedirectStandardInput = true,
        })!;
    }

    /// <summary>How to install PgBouncer, or null if it is installed.</summary>
    public static string? Missing => File.Exists(Program)
        ? null
        : "PgBouncer is not installed: sudo apt-get install -y --no-install-recommends pgbouncer";

    /// <summary>The connection string for reaching the database through the pooler.</summary>
    public string ConnectionString { get; }

    public void Dispose()
    {
        _shell.StandardInput.Dispose();
        _shell.WaitForExit();
        _shell.Dispose();
        _directory.Delete(recursive: true);
    }
}
