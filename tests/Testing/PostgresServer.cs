using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Security.Cryptography;
using Npgsql;

namespace MailCluster.Testing;

/// <summary>
/// A private, fully durable PostgreSQL on a free loopback port. Its temporary directory is deleted however this process
/// exits. Databases belong to <see cref="User"/>, who is not a superuser.
/// </summary>
public sealed class PostgresServer : IDisposable
{
    public const string User = "mailcluster";
    public const string Password = "not-a-secret";
    private const int StartAttemptsMax = 5;
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(60);
    private static readonly Lazy<PostgresServer> s_shared = new(() => new PostgresServer(InMemory(), []));
    private static readonly Lazy<PostgresServer> s_prepared = new(Prepare);
    private static readonly string? s_programs = FindPrograms();
    private static int s_databases;

    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<string, Lazy<Task>> _templates = new();
    private readonly string _root;
    private readonly string _directory;
    private Process? _watchdog;
    private Process? _postmaster;

    public PostgresServer(params IEnumerable<string> settings)
        : this(Directory.CreateTempSubdirectory("mailcluster-pg-"), settings)
    {
    }

    private PostgresServer(DirectoryInfo root, IEnumerable<string> settings)
        : this(root)
    {
        Initialise();
        Configure(settings);
        Start();
        using var source = SourceOf(ConnectionTo("postgres", "postgres"));
        using var role = source.CreateCommand($"CREATE ROLE {User} LOGIN CREATEDB PASSWORD '{Verifier()}'");
        _ = role.ExecuteNonQuery();
    }

    /// <summary>Sets up the temporary directories, but does not start a server.</summary>
    private PostgresServer(DirectoryInfo root)
    {
        if (Missing is { } missing)
        {
            throw new InvalidOperationException(missing);
        }

        _root = root.FullName;
        _directory = Path.Combine(_root, "data");
        Directory.CreateDirectory(_directory);
        _ = ServerProcess.Run("chmod", "700", _directory);
        Watch();
        File.WriteAllText(PasswordFile, Verifier());
        if (Environment.IsPrivilegedProcess)
        {
            _ = ServerProcess.Run("chown", "-R", "postgres:", _root);
        }
    }

    /// <summary>The server shared by all tests in this process that leave it running. It starts on first use.</summary>
    public static PostgresServer Shared => s_shared.Value;

    /// <summary>Null if a server can be started here. Otherwise the reason, with the command that fixes it.</summary>
    public static string? Missing =>
        s_programs is null
            ? "PostgreSQL is not installed: sudo apt-get install -y --no-install-recommends postgresql"
            : null;

    public int Port { get; private set; }

    /// <summary>The server's log, which contains every error that a client saw.</summary>
    public string LogFile => Path.Combine(_root, "log");

    public string DataDirectory => _directory;

    /// <summary>The directory of the server's Unix socket.</summary>
    public string SocketDirectory => _root;

    /// <summary>The ids of all running server processes, starting with the postmaster.</summary>
    public IReadOnlyList<int> Processes =>
        _postmaster is { HasExited: false } running ? [running.Id, .. ServerProcess.Children(running.Id)] : [];

    public string ConnectionTo(string database, string user = User) => new NpgsqlConnectionStringBuilder
    {
        Host = "127.0.0.1",
        Port = Port,
        Database = database,
        Username = user,
        Password = Password,
    }.ConnectionString;

    /// <summary>Creates an empty database and returns its connection string.</summary>
    public Task<string> NewDatabaseAsync() => CreateAsync("template0");

    /// <summary>
    /// Creates a copy of the database <paramref name="template"/>. On first use, <paramref name="fill"/> builds the
    /// template from an empty database, and must leave no connection open.
    /// </summary>
    public async Task<string> NewDatabaseAsync(string template, Func<string, Task> fill)
    {
        await _templates.GetOrAdd(template, name => new Lazy<Task>(async () =>
        {
            await ExecuteAsync($"CREATE DATABASE {name} OWNER {User} TEMPLATE template0");
            await fill(ConnectionTo(name));
            NpgsqlConnection.ClearAllPools();
        })).Value;
        return await CreateAsync(template);
    }

    /// <summary>Runs one statement as the superuser, by default in the database postgres.</summary>
    public async Task<object?> ExecuteAsync(string statement, string database = "postgres")
    {
        await using var source = SourceOf(ConnectionTo(database, "postgres"));
        await using var command = source.CreateCommand(statement);
        return await command.ExecuteScalarAsync();
    }

    /// <summary>Returns a data source that does not query the server's types, which costs more than a login.</summary>
    public static NpgsqlDataSource SourceOf(string connection) => new NpgsqlDataSourceBuilder(connection)
        .ConfigureTypeLoading(types => types.EnableTypeLoading(false)).Build();

    /// <summary>Appends lines such as "fsync = off" to postgresql.conf. They take effect at the next start.</summary>
    public void Configure(params IEnumerable<string> settings) =>
        File.AppendAllLines(Path.Combine(_directory, "postgresql.conf"), settings);

    /// <summary>Allows clients from this network. The server must also listen there ("listen_addresses").</summary>
    public void Admit(string network)
    {
        File.AppendAllLines(
            Path.Combine(_directory, "pg_hba.conf"), [$"host all all {network} scram-sha-256"]);
        Reload();
    }

    /// <summary>Applies the settings from <see cref="Configure"/> that a running server can change.</summary>
    public void Reload()
    {
        if (_postmaster is { HasExited: false } running)
        {
            ServerProcess.Signal(running.Id, ServerProcess.SignalHangUp);
        }
    }

    /// <summary>Starts the server on the same port as before, and waits until it accepts connections.</summary>
    public void Start()
    {
        lock (_gate)
        {
            for (var attempt = 1; ; attempt++)
            {
                Port = Port == 0 || attempt > 1 ? FreePort.Reserve() : Port;
                Launch();
                if (Answers())
                {
                    return;
                }

                if (attempt == StartAttemptsMax)
                {
                    throw new InvalidOperationException($"PostgreSQL does not start: {File.ReadAllText(LogFile)}");
                }
            }
        }
    }

    /// <summary>Performs a fast shutdown, which ends the sessions and flushes all data.</summary>
    public void Stop() => End(running => ServerProcess.Signal(running, ServerProcess.SignalInterrupt));

    /// <summary>Kills all server processes with SIGKILL. The next start runs crash recovery.</summary>
    public void Kill() => End(running => ServerProcess.SignalAll(running, ServerProcess.SignalKill));

    /// <summary>Freezes the server with SIGSTOP. Connections stay open but get no replies.</summary>
    public void Pause() => ServerProcess.SignalAll(_postmaster!.Id, ServerProcess.SignalStop);

    public void Resume() => ServerProcess.SignalAll(_postmaster!.Id, ServerProcess.SignalContinue);

    public void Dispose()
    {
        Kill();
        _watchdog?.StandardInput.Dispose();
        _watchdog?.WaitForExit();
        _watchdog?.Dispose();
        _watchdog = null;
    }

    /// <summary>
    /// Creates a streaming standby of this server. If it is synchronous, every later commit here waits until it is on
    /// the standby's disk too, and blocks while the standby is unavailable.
    /// </summary>
    public PostgresServer NewStandby(bool isSynchronous, int port = 0)
    {
        var standby = new PostgresServer(Directory.CreateTempSubdirectory("mailcluster-pg-")) { Port = port };
        try
        {
            standby.Copy(this);
            standby.Start();
            if (isSynchronous)
            {
                Configure("synchronous_standby_names = '*'");
                Reload();
            }

            Await(isSynchronous ? "sync" : "async");
            return standby;
        }
        catch
        {
            standby.Dispose();
            throw;
        }
    }

    /// <summary>Dumps a database for <see cref="RestoreAsync"/>. Both follow docs/backup.md.</summary>
    public string Dump(string database)
    {
        var file = Path.Combine(_root, $"{database}.{Guid.NewGuid():N}.dump");
        var (program, arguments) = AsServer(
            "pg_dump", "--format=custom", "--file", file, "--dbname", OwnerAt(database));
        _ = ServerProcess.Run(program, arguments);
        return file;
    }

    /// <summary>Restores the database from <paramref name="dump"/>. The database must not be in use.</summary>
    public async Task RestoreAsync(string database, string dump)
    {
        await ExecuteAsync($"DROP DATABASE {database} WITH (FORCE)");
        await ExecuteAsync($"CREATE DATABASE {database} OWNER {User} TEMPLATE template0");
        var (program, arguments) = AsServer(
            "pg_restore", "--no-owner", "--exit-on-error", "--dbname", OwnerAt(database), dump);
        _ = ServerProcess.Run(program, arguments);
    }

    /// <summary>Makes this primary read-only, and promotes the standby when it has all commits.</summary>
    public async Task SwitchOverAsync(PostgresServer standby)
    {
        Configure("default_transaction_read_only = on");
        Reload();
        const string IsReplicated = """
            SELECT current_setting('default_transaction_read_only') = 'on' AND flush_lsn >= pg_current_wal_lsn()
                AND NOT EXISTS (SELECT FROM pg_stat_activity WHERE backend_type = 'client backend'
                    AND (backend_xid IS NOT NULL OR xact_start < pg_conf_load_time() + interval '0.2 s'))
            FROM pg_stat_replication
            """;
        using var limit = new CancellationTokenSource(s_timeout);
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        while (await ExecuteAsync(IsReplicated) is not true)
        {
            await pace.WaitForNextTickAsync(limit.Token);
        }

        standby.Promote();
    }

    /// <summary>Promotes this standby, which then accepts writes on a new timeline.</summary>
    public void Promote()
    {
        var (program, arguments) = AsServer("pg_ctl", "promote", "-w", "-D", _directory);
        _ = ServerProcess.Run(program, arguments);
    }

    /// <summary>
    /// The shared server creates and drops a database for each test, which on a disk mostly waits for fsync. Tests
    /// that stop or kill a server have their own, on a disk.
    /// </summary>
    private static DirectoryInfo InMemory() =>
        Directory.Exists("/dev/shm") && new DriveInfo("/dev/shm").AvailableFreeSpace > 4L << 30
            ? Directory.CreateDirectory($"/dev/shm/mailcluster-pg-{Guid.NewGuid():N}")
            : Directory.CreateTempSubdirectory("mailcluster-pg-");

    private static string? FindPrograms() =>
        Directory.Exists("/usr/lib/postgresql")
            ? Directory.EnumerateDirectories("/usr/lib/postgresql")
                .Select(version => Path.Combine(version, "bin"))
                .Where(programs => File.Exists(Path.Combine(programs, "initdb")))
                .OrderByDescending(programs => programs, StringComparer.Ordinal)
                .FirstOrDefault()
            : null;

    /// <summary>PostgreSQL refuses to run as root.</summary>
    private static (string Program, string[] Arguments) AsServer(string program, params string[] arguments) =>
        Environment.IsPrivilegedProcess
            ? ("setpriv",
                ["--reuid=postgres", "--regid=postgres", "--clear-groups", Path.Combine(s_programs!, program),
                    .. arguments])
            : (Path.Combine(s_programs!, program), arguments);

    /// <summary>
    /// Returns the SCRAM verifier of <see cref="Password"/> (RFC 5803 §3). It has one iteration instead of 4,096,
    /// because the tests log in thousands of times.
    /// </summary>
    private static string Verifier()
    {
        var salt = RandomNumberGenerator.GetBytes(16);
        var salted = Rfc2898DeriveBytes.Pbkdf2(Password, salt, 1, HashAlgorithmName.SHA256, SHA256.HashSizeInBytes);
        var stored = SHA256.HashData(HMACSHA256.HashData(salted, "Client Key"u8));
        return $"SCRAM-SHA-256$1:{Convert.ToBase64String(salt)}${Convert.ToBase64String(stored)}:"
            + Convert.ToBase64String(HMACSHA256.HashData(salted, "Server Key"u8));
    }

    private string PasswordFile => Path.Combine(_root, "password");

    private string OwnerAt(string database) =>
        SuperuserAt(database).Replace("user=postgres", $"user={User}", StringComparison.Ordinal);

    /// <summary>Returns a superuser connection string for PostgreSQL's own tools.</summary>
    private string SuperuserAt(string database) => string.Create(
        CultureInfo.InvariantCulture,
        $"host=127.0.0.1 port={Port} user=postgres password={Password} dbname={database}");

    private void Copy(PostgresServer primary)
    {
        var (program, arguments) = AsServer(
            "pg_basebackup", "-D", _directory, "-R", "-X", "stream", "-c", "fast", "-d",
            primary.SuperuserAt("replication"));
        _ = ServerProcess.Run(program, arguments);
        Configure($"unix_socket_directories = '{_root}'");
    }

    /// <summary>Waits until the standby is streaming with this sync_state.</summary>
    private void Await(string manner)
    {
        var began = TimeProvider.System.GetTimestamp();
        while (ExecuteAsync($"SELECT count(*) FROM pg_stat_replication WHERE sync_state = '{manner}'")
            .GetAwaiter().GetResult() is not 1L)
        {
            if (TimeProvider.System.GetElapsedTime(began) > s_timeout)
            {
                throw new TimeoutException($"No standby follows: {File.ReadAllText(LogFile)}");
            }

            _ = Thread.Yield();
        }
    }

    /// <summary>Runs initdb once. Copying its result is several times faster than running it for each server.</summary>
    private static PostgresServer Prepare()
    {
        var prepared = new PostgresServer(InMemory());
        var (program, arguments) = AsServer(
            "initdb", "-D", prepared._directory, "-U", "postgres", "-E", "UTF8", "--locale=C", "--no-sync",
            "--auth=scram-sha-256", "--pwfile", prepared.PasswordFile);
        _ = ServerProcess.Run(program, arguments);
        return prepared;
    }

    private void Initialise()
    {
        _ = ServerProcess.Run("cp", "-a", $"{s_prepared.Value._directory}/.", _directory);
        Configure(
            "listen_addresses = '127.0.0.1'",
            $"unix_socket_directories = '{_root}'",
            "fsync = on",
            "synchronous_commit = on",
            "full_page_writes = on",
            "shared_buffers = 64MB",
            "max_connections = 400",
            "log_min_messages = warning",
            "log_line_prefix = '%m %p %a '");
    }

    private async Task<string> CreateAsync(string template)
    {
        var number = Interlocked.Increment(ref s_databases).ToString(CultureInfo.InvariantCulture);
        var name = $"test_{Environment.ProcessId}_{number}";

        // Since version 15, the default copies through the log to avoid fsync. In memory, that is slower.
        var copiesFiles = _root.StartsWith("/dev/shm/", StringComparison.Ordinal)
            && int.Parse(File.ReadAllText(Path.Combine(_directory, "PG_VERSION")), CultureInfo.InvariantCulture) >= 15;
        await ExecuteAsync(
            $"CREATE DATABASE {name} OWNER {User} TEMPLATE {template}{(copiesFiles ? " STRATEGY FILE_COPY" : "")}");
        return ConnectionTo(name);
    }

    private void Launch()
    {
        var (program, arguments) = AsServer(
            "postgres", "-D", _directory, "-c", $"port={Port.ToString(CultureInfo.InvariantCulture)}",
            "-c", "logging_collector=off");
        // The shell execs the server, so both have the same process id. The log outlives the server.
        var start = new ProcessStartInfo("/bin/sh") { RedirectStandardInput = true };
        start.ArgumentList.Add("-c");
        start.ArgumentList.Add("log=$1; shift; exec \"$@\" </dev/null >>\"$log\" 2>&1");
        start.ArgumentList.Add("sh");
        start.ArgumentList.Add(LogFile);
        start.ArgumentList.Add(program);
        foreach (var argument in arguments)
        {
            start.ArgumentList.Add(argument);
        }

        _postmaster?.Dispose();
        _postmaster = Process.Start(start)!;
    }

    /// <summary>Waits for the server. Returns true when it accepts connections, or false if it exits.</summary>
    private bool Answers()
    {
        var target = new NpgsqlConnectionStringBuilder(ConnectionTo("postgres", "postgres"))
        {
            Pooling = false,
            Timeout = 2,
        };
        var began = TimeProvider.System.GetTimestamp();
        while (!_postmaster!.HasExited)
        {
            try
            {
                using var connection = new NpgsqlConnection(target.ConnectionString);
                connection.Open();
                return true;
            }
            catch (NpgsqlException) when (TimeProvider.System.GetElapsedTime(began) < s_timeout)
            {
                _ = _postmaster.WaitForExit(TimeSpan.FromMilliseconds(20));
            }
        }

        return false;
    }

    private void End(Action<int> signal)
    {
        lock (_gate)
        {
            if (_postmaster is not { HasExited: false } running)
            {
                return;
            }

            var children = ServerProcess.Children(running.Id);
            signal(running.Id);
            if (!running.WaitForExit(s_timeout))
            {
                throw new TimeoutException("PostgreSQL does not end.");
            }

            // A new server can start only after the last child has exited and released the shared memory.
            var began = TimeProvider.System.GetTimestamp();
            while (children.Any(ServerProcess.IsAlive) && TimeProvider.System.GetElapsedTime(began) < s_timeout)
            {
                _ = Thread.Yield();
            }
        }
    }

    /// <summary>
    /// Starts a shell that waits for this process to exit, then stops the server and deletes its files.
    /// </summary>
    private void Watch()
    {
        const string Script = """
            trap '' HUP INT TERM
            read -r line
            parent=$(head -n 1 "$1/postmaster.pid" 2>/dev/null)
            if [ -n "$parent" ] && grep -q postgres "/proc/$parent/comm" 2>/dev/null; then
              kill -STOP "$parent"
              for child in $(cat "/proc/$parent/task/$parent/children" 2>/dev/null); do kill -KILL "$child"; done
              kill -KILL "$parent"
            fi
            rm -rf "$2" || { sleep 1; rm -rf "$2"; }
            """;
        var start = new ProcessStartInfo("/bin/sh") { RedirectStandardInput = true };
        start.ArgumentList.Add("-c");
        start.ArgumentList.Add(Script);
        start.ArgumentList.Add("sh");
        start.ArgumentList.Add(_directory);
        start.ArgumentList.Add(_root);
        _watchdog = Process.Start(start)!;
    }
}
