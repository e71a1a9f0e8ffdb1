using System.Diagnostics;
using System.Net.Sockets;
using System.Security.Cryptography;

namespace MailCluster.Testing;

/// <summary>A private S3 server on loopback: one Garage process that syncs every write before it answers.</summary>
public sealed class S3Server : IDisposable
{
    public const string Region = "garage";

    private static readonly string? Program = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':')
        .Prepend(Path.Combine(
            Environment.GetEnvironmentVariable("XDG_CACHE_HOME")
                ?? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".cache"),
            "mailcluster/objects/bin"))
        .Select(static folder => Path.Combine(folder, "garage")).FirstOrDefault(File.Exists);

    private readonly string _root = Directory.CreateTempSubdirectory("mailcluster-s3-").FullName;
    private readonly int _port = FreePort.Reserve();
    private readonly TlsProxy _proxy;
    private Process? _process;
    private int _buckets;

    public S3Server()
    {
        _proxy = new(_port);
        File.WriteAllText(CaFile, _proxy.RootPem);
        var rpc = FreePort.Reserve();
        File.WriteAllText(Configuration, FormattableString.Invariant($"""
            metadata_dir = "{_root}/meta"
            data_dir = "{_root}/data"
            db_engine = "sqlite"
            metadata_fsync = true
            data_fsync = true
            compression_level = "none"
            replication_factor = 1
            rpc_bind_addr = "127.0.0.1:{rpc}"
            rpc_public_addr = "127.0.0.1:{rpc}"
            rpc_secret = "{RandomNumberGenerator.GetHexString(64, lowercase: true)}"

            [s3_api]
            s3_region = "{Region}"
            api_bind_addr = "127.0.0.1:{_port}"
            """));
        File.WriteAllText(CredentialsFile, $"aws_access_key_id = {AccessKey}\naws_secret_access_key = {SecretKey}\n");
        try
        {
            Start();
            _ = Run("layout", "assign", "-z", "test", "-c", "1G", Run("node", "id", "-q").Split('@')[0]);
            _ = Run("layout", "apply", "--version", "1");
            _ = Run("key", "import", "--yes", AccessKey, SecretKey);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>Why no server can be started, or null.</summary>
    public static string? Missing => Program is null ? "needs garage: tests/install-tools.sh objects" : null;

    public string Endpoint => FormattableString.Invariant($"http://127.0.0.1:{_port}");

    /// <summary>Garage has no TLS of its own, so this is a proxy. Its CA is in <see cref="CaFile"/>.</summary>
    public string SecureEndpoint => _proxy.Url;

    public string CaFile => Path.Combine(_root, "ca.pem");

    public string AccessKey { get; } = "GK" + RandomNumberGenerator.GetHexString(24, lowercase: true);

    public string SecretKey { get; } = RandomNumberGenerator.GetHexString(64, lowercase: true);

    public string CredentialsFile => Path.Combine(_root, "credentials");

    private string Configuration => Path.Combine(_root, "garage.toml");

    /// <summary>Creates a bucket that the key may read and write, and returns its name.</summary>
    public string NewBucket()
    {
        var name = FormattableString.Invariant($"mail{Interlocked.Increment(ref _buckets)}");
        _ = Run("bucket", "create", name);
        _ = Run("bucket", "allow", "--read", "--write", name, "--key", AccessKey);
        return name;
    }

    /// <summary>Runs a command of the "garage" program against this server.</summary>
    public string Run(params string[] words) => ServerProcess.Run(Program!, ["-c", Configuration, .. words]);

    /// <summary>Starts the server on the same port and with the same data, and waits until it answers.</summary>
    public void Start()
    {
        var log = Path.Combine(_root, "log");
        _process = Process.Start(new ProcessStartInfo(
            "sh", ["-c", "exec \"$0\" -c \"$1\" server >>\"$2\" 2>&1", Program!, Configuration, log])
        {
            Environment = { ["RUST_LOG"] = "warn" },
        })!;
        for (var since = Stopwatch.GetTimestamp(); !Answers();)
        {
            if (_process.WaitForExit(20) || Stopwatch.GetElapsedTime(since) > TimeSpan.FromMinutes(1))
            {
                throw new InvalidOperationException($"Garage did not start:\n{File.ReadAllText(log)}");
            }
        }
    }

    public void Kill()
    {
        _process?.Kill();
        _process?.WaitForExit();
        _process?.Dispose();
        _process = null;
    }

    /// <summary>Freezes the server. It still accepts connections, but answers nothing.</summary>
    public void Pause() => ServerProcess.Signal(_process!.Id, ServerProcess.SignalStop);

    public void Resume() => ServerProcess.Signal(_process!.Id, ServerProcess.SignalContinue);

    public void Dispose()
    {
        Kill();
        _proxy.Dispose();
        Directory.Delete(_root, recursive: true);
    }

    private bool Answers()
    {
        try
        {
            using var client = new TcpClient("127.0.0.1", _port);
            return Run("status").Length > 0;
        }
        catch (Exception failure) when (failure is SocketException or InvalidOperationException)
        {
            return false;
        }
    }
}
