using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Integration.Maintenance.Sites;

/// <summary>A database server with a shell, which runs the manual's commands with this test's paths.</summary>
internal sealed partial class DatabaseMachine : IDisposable
{
    /// <summary>The manual's only use of sudo in a shell is "sudo -u postgres".</summary>
    private const string Sudo = """
        sudo() {
          shift 2
          if [ "$(id -u)" = 0 ]; then setpriv --reuid=postgres --regid=postgres --clear-groups "$@"; else "$@"; fi
        }
        """;

    private readonly Workplace _home = new();
    private readonly string _version;

    public DatabaseMachine()
    {
        Tool.Run("chmod", "777", _home.Folder);
        _version = File.ReadAllText(Path.Combine(Server.DataDirectory, "PG_VERSION")).Trim();

        // The role of the other tests may create databases, which that of the manual may not.
        Query($"DROP ROLE {PostgresServer.User}", "postgres");
    }

    public PostgresServer Server { get; } = new();

    /// <summary>The working directory. It also stands for /backup and /var/lib/postgresql.</summary>
    public Workplace Home => _home;

    public object? Query(string sql, string database = "mailcluster") =>
        Server.ExecuteAsync(sql, database).GetAwaiter().GetResult();

    /// <summary>Replaces the manual's paths, and the server that it names, with those of the test.</summary>
    public string Localize(string text, DatabaseMachine named)
    {
        string port = named.Server.Port.ToString(CultureInfo.InvariantCulture);
        string local = NamedHost().Replace(text, host => host.Groups[1].Value switch
        {
            "--host" => $"--host=127.0.0.1 --port={port}",
            "host" => $"host=127.0.0.1 port={port}",
            _ => $"Host=127.0.0.1;Port={port};Password={PostgresServer.Password}",
        });
        return local.Replace("/usr/lib/postgresql/15", $"/usr/lib/postgresql/{_version}", StringComparison.Ordinal)
            .Replace("/etc/postgresql/15/main", Server.DataDirectory, StringComparison.Ordinal)
            .Replace("/var/lib/postgresql/15/main", Server.DataDirectory, StringComparison.Ordinal)
            .Replace("/var/lib/postgresql", _home.Folder, StringComparison.Ordinal)
            .Replace("/backup", _home.Folder, StringComparison.Ordinal);
    }

    public void Install(string name, string script) => Tool.Run("chmod", "755", _home.Write(name, script));

    /// <summary>Runs a script that was installed, as the user postgres.</summary>
    public ToolResult TryInstalled(string command) => Try($"sudo -u postgres ./{command}");

    public string Run(string script)
    {
        ToolResult result = Try(script);
        Assert.True(result.ExitCode == 0, $"{script}\n{result.Output}");
        return result.Output;
    }

    /// <summary>Starts PostgreSQL as its service does, unless the check of the other site forbids it.</summary>
    public bool TryStart()
    {
        if (File.Exists(_home.File("check-other-site")) && TryInstalled("check-other-site").ExitCode != 0)
        {
            return false;
        }

        // Debian keeps this setting outside the data directory, so a base backup does not bring the other server's.
        Server.Configure($"unix_socket_directories = '{Server.SocketDirectory}'");
        Server.Start();
        return true;
    }

    public void Dispose()
    {
        Server.Dispose();
        _home.Dispose();
    }

    [GeneratedRegex(@"(--host|host|Host)=db\d")]
    private static partial Regex NamedHost();

    /// <summary>The shell has no terminal, so a prompt for a new password reads the standard input.</summary>
    private ToolResult Try(string script)
    {
        string input = _home.Write("passwords", $"{PostgresServer.Password}\n{PostgresServer.Password}\n");
        ProcessStartInfo start = new("setsid", ["--wait", "sh", "-ec", $"exec <{input}\n{Sudo}\n{script}"])
        {
            WorkingDirectory = _home.Folder,
        };
        start.Environment.Clear();
        start.Environment["PATH"] = $"/usr/lib/postgresql/{_version}/bin:{Environment.GetEnvironmentVariable("PATH")}";
        start.Environment["HOME"] = _home.Folder;
        start.Environment["RCLONE_CONFIG"] = _home.File("rclone.conf");

        // A run against a site that is down would retry for minutes.
        start.Environment["RCLONE_RETRIES"] = "1";
        start.Environment["RCLONE_LOW_LEVEL_RETRIES"] = "1";
        start.Environment["PGHOST"] = Server.SocketDirectory;
        start.Environment["PGPORT"] = Server.Port.ToString(CultureInfo.InvariantCulture);
        start.Environment["PGUSER"] = "postgres";
        start.Environment["PGPASSWORD"] = PostgresServer.Password;
        return Tool.Try(start, null);
    }
}
