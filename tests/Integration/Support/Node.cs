using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.RegularExpressions;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Integration.Support;

/// <summary>A running node: the real program, in a process that runs no other node meanwhile.</summary>
internal sealed partial class Node : IDisposable
{
    private const int SignalHangUp = 1;
    private const int SignalInterrupt = 2;
    private const int SignalKill = 9;
    private const int SignalTerminate = 15;
    private const int SignalContinue = 18;
    private const int SignalStop = 19;
    private const string LogMarker = " 6 commands, 0 messages, 36 bytes in, ";
    private static readonly TimeSpan LongestStop = TimeSpan.FromSeconds(60);

    private readonly NodeSettings _settings;
    private readonly NodeProcess _host;
    private readonly Process _process;
    private readonly LogBuffer _log = new();
    private Dictionary<string, List<IPEndPoint>> _endpoints = [];
    private volatile bool _isDisposed;

    /// <summary>Null unless a fixture has started the node, so that several tests use it.</summary>
    private FixtureState? _fixtureState;

    /// <summary>Whether the test has paused the process or told it to end.</summary>
    private volatile bool _isDisturbed;

    /// <summary>Whether the node has ended and its process is free for another node.</summary>
    private volatile bool _isKept;

    private Node(NodeSettings settings, bool mayShare)
    {
        _settings = settings;
        Configuration = settings.WriteConfiguration();
        string[] arguments =
        [
            "--config", Configuration, "--ready-file", ReadyFile,
            .. settings.SeedUsers > 0
                ? new[] { "--seed-users", settings.SeedUsers.ToString(CultureInfo.InvariantCulture) } : [],
            .. settings.MoreArguments,
        ];
        _host = NodeProcess.Run(settings, mayShare, arguments, _log);
        _process = _host.Process;
    }

    public string Configuration { get; }

    public IPEndPoint Smtp => Endpoint("gateway");

    public IPEndPoint Pop3 => Endpoint("pop3");

    public IPEndPoint Pop3s => Endpoint("pop3s");

    public Uri Http => new($"http://{Endpoint("http")}/");

    /// <summary>The process id of the node itself, not of its wrapper.</summary>
    public int ProcessId { get; private set; }

    private bool HasBarrier => _host.IsShared && !_isDisturbed && !HasExited;

    private string ReadyFile => _settings.Workplace.File("ready");

    public static Node Start(NodeSettings settings)
    {
        File.Delete(settings.Workplace.File("ready"));
        if (settings.MayShareProcess && settings.Root["Store"]?["Kind"] is null)
        {
            MigratedStore.Prepare(settings.Workplace.DataDirectory, TimeProvider.System.GetUtcNow());
        }

        bool isOfFixture = settings.IsOfFixture || TestContext.Current.Test is null;
        if (isOfFixture)
        {
            FixtureState.LiftSharedLimits(settings);
        }

        Node node = new(settings, settings.MayShareProcess);
        try
        {
            settings.WhileStarting?.Invoke(node);
            Until.True(() => File.Exists(node.ReadyFile) || node._process.HasExited, "the node is ready",
                settings.LongestStart);
            Assert.True(File.Exists(node.ReadyFile), $"The node ended before it was ready:\n{node.LogForFailure()}");
            node.ReadReadyFile();
            node._fixtureState = isOfFixture ? new(node, settings) : null;
            return node;
        }
        catch
        {
            node.Dispose();
            throw;
        }
    }

    /// <summary>Runs a node whose start is expected to fail, and waits for it to exit.</summary>
    public static ToolResult Refused(NodeSettings settings)
    {
        using Node node = new(settings, mayShare: false);
        settings.WhileStarting?.Invoke(node);
        Assert.True(node._process.WaitForExit(settings.LongestStart), $"It went on running:\n{node.LogForFailure()}");
        node._process.WaitForExit();
        Assert.False(File.Exists(node.ReadyFile), "It said that it was ready.");
        return new ToolResult(node._process.ExitCode, node.LogUpToNow());
    }

    public static string User(int number) => $"user{number:D4}@example.test";

    public static string Password(int number) => $"pass{number:D4}";

    public IPEndPoint Endpoint(string binding, bool ipv6 = false)
    {
        Assert.True(
            _endpoints.ContainsKey(binding), $"The ready file has no {binding}: {string.Join(' ', _endpoints.Keys)}");
        return _endpoints[binding].First(endpoint => endpoint.Address.GetAddressBytes().Length == (ipv6 ? 16 : 4));
    }

    public List<StoredMessage> Mailbox(int user) => Maildrop.Read(Pop3, User(user), Password(user));

    /// <summary>Sends a message to a seeded user and expects it to be accepted.</summary>
    public void Deliver(int user, string message)
    {
        using Dialogue dialogue = Dialogue.Smtp(Smtp);
        Deliver(dialogue, user, message);
        dialogue.Ask("QUIT", "221");
    }

    public static void Deliver(Dialogue dialogue, int user, string message)
    {
        dialogue.Ask("MAIL FROM:<sender@elsewhere.test>", "250");
        dialogue.Ask($"RCPT TO:<{User(user)}>", "250");
        dialogue.Ask("DATA", "354");
        dialogue.Send(message);
        dialogue.Ask(".", "250");
    }

    /// <summary>Runs a mailcluster command against this node and expects exit code 0.</summary>
    public string Admin(params string[] words)
    {
        // These commands show what the node writes after it has answered a client.
        if (HasBarrier && words is (["trace" or "usage", ..] or ["app-password", "list", ..]))
        {
            WaitUntilIdle();
        }

        ToolResult result = AdminCommand.Try(this, words);
        Assert.True(result.ExitCode == 0, $"mailcluster {string.Join(' ', words)}: {result.ExitCode}\n{result.Output}");
        return result.Output;
    }

    /// <summary>Waits for a line of the log that contains the text, and returns the first one.</summary>
    public string WaitForLog(string text) => WaitForLog(line => line.Contains(text, StringComparison.Ordinal), text);

    /// <param name="what">Describes the line in the failure message.</param>
    public string WaitForLog(Func<string, bool> isWanted, string what) =>
        _log.WaitForLineAsync(isWanted, what).GetAwaiter().GetResult();

    /// <summary>
    /// Returns everything that the node has logged before this call. A running node is made to log a marker, by a
    /// POP3 session without a login, and the log is read up to that line. That needs the log level Information.
    /// </summary>
    /// <remarks>
    /// The node of a fixture first ends its background work, which logs too. Any other node may be in an outage, so
    /// there the test calls <see cref="WaitUntilIdle"/> if it needs that.
    /// </remarks>
    public string LogUpToNow()
    {
        if (HasBarrier && _fixtureState is not null)
        {
            WaitUntilIdle();
        }

        return _log.ReadToMarkerAsync(WriteLogMarker, line => line.Contains(LogMarker, StringComparison.Ordinal))
            .GetAwaiter().GetResult();
    }

    /// <inheritdoc cref="LogBuffer.LogForFailure"/>
    public string LogForFailure() => _log.LogForFailure();

    /// <summary>Waits until the node's jobs, prefetches and delayed writes are done.</summary>
    public void WaitUntilIdle()
    {
        Assert.True(_host.IsShared, $"Only a node with {nameof(NodeSettings.MayShareProcess)} has the barrier.");
        Assert.True(_host.WaitUntilIdle(LongestStop), $"The node did not become idle:\n{LogForFailure()}");
    }

    public void HangUp() => Signal(SignalHangUp);

    public void Interrupt() => Signal(SignalInterrupt);

    public void Terminate() => Signal(SignalTerminate);

    /// <summary>Freezes the process with SIGSTOP. Its clock keeps running.</summary>
    public void Pause() => Signal(SignalStop);

    public void Resume() => Signal(SignalContinue);

    public void KillNow()
    {
        Signal(SignalKill);
        _process.WaitForExit();
    }

    /// <summary>Waits for the process to exit and returns its exit code.</summary>
    public int WaitForExit() => ExitCodeWithin(LongestStop);

    public bool HasExited => _isDisposed || _isKept || _process.HasExited;

    /// <summary>Drains the node with SIGTERM and returns its exit code. After 0, a shared process is kept.</summary>
    public int Stop()
    {
        if (_isDisturbed || !_host.CanBeKept)
        {
            Terminate();
            return WaitForExit();
        }

        _isDisturbed = true;
        _isKept = _host.TryKeep("drain", LongestStop);
        return _isKept ? 0 : ExitCodeWithin(TimeSpan.FromSeconds(5));
    }

    /// <summary>Returns a value from /proc/PID/status, such as VmRSS or VmHWM, in KiB.</summary>
    public long Memory(string line)
    {
        string found = File.ReadLines(ProcessFile("status"))
            .First(text => text.StartsWith(line + ":", StringComparison.Ordinal));
        return long.Parse(Digits().Match(found).ValueSpan, CultureInfo.InvariantCulture);
    }

    /// <summary>Resets the peak memory figure, VmHWM.</summary>
    public void ResetPeakMemory() => File.WriteAllText(ProcessFile("clear_refs"), "5");

    /// <summary>Returns the process's memory map, which names every assembly that it has loaded.</summary>
    public string MappedFiles() => File.ReadAllText(ProcessFile("maps"));

    /// <summary>Ends the node by a quick drain or by SIGKILL. To test either, call Stop or KillNow.</summary>
    public void Dispose()
    {
        if (_isDisposed)
        {
            return;
        }

        _fixtureState?.Dispose();
        KeepLog();
        // Client threads may still ask whether the node has exited.
        _isDisposed = true;
        if (_isKept
            || (ProcessId != 0 && !_isDisturbed && _host.CanBeKept && _host.TryKeep("stop", TimeSpan.FromSeconds(10))))
        {
            return;
        }

        if (ProcessId != 0 && !_process.HasExited)
        {
            _ = Kill(ProcessId, SignalKill);
        }

        _host.Dispose();
    }

    private int ExitCodeWithin(TimeSpan longest)
    {
        Assert.True(_process.WaitForExit(longest), $"It did not end:\n{LogForFailure()}");
        _process.WaitForExit();
        return _process.ExitCode;
    }

    /// <summary>
    /// Adds the last warnings to the test's output, which a failure shows. Saves the whole log in the directory
    /// MAILCLUSTER_TEST_LOGS, if set.
    /// </summary>
    private void KeepLog()
    {
        string log = LogForFailure();
        foreach (string line in log.Split('\n').Where(line => Warning().IsMatch(line)).TakeLast(10))
        {
            TestContext.Current.TestOutputHelper?.WriteLine($"{ProcessId}: {line[..Math.Min(line.Length, 400)]}");
        }

        if (Environment.GetEnvironmentVariable("MAILCLUSTER_TEST_LOGS") is { Length: > 0 } folder)
        {
            Directory.CreateDirectory(folder);
            File.WriteAllText(Path.Combine(folder, $"node-{ProcessId}-{_host.Nodes}.log"), log);
        }
    }

    /// <summary>{ "pid": 4711, "listeners": { "gateway": [ "127.0.0.1:40001", "[::1]:40002" ], ... } }.</summary>
    private void ReadReadyFile()
    {
        using JsonDocument ready = JsonDocument.Parse(File.ReadAllText(ReadyFile));
        ProcessId = ready.RootElement.GetProperty("pid").GetInt32();
        _endpoints = ready.RootElement.GetProperty("listeners").EnumerateObject().ToDictionary(
            listener => listener.Name,
            listener => listener.Value.EnumerateArray().Select(address => IPEndPoint.Parse(address.GetString()!))
                .ToList());
    }

    private void Signal(int signal)
    {
        ObjectDisposedException.ThrowIf(_isDisposed || _isKept, this);
        if (signal != SignalHangUp)
        {
            _isDisturbed = signal != SignalContinue;
        }

        Assert.Equal(0, Kill(ProcessId == 0 ? _process.Id : ProcessId, signal));
    }

    private string ProcessFile(string name)
    {
        Assert.False(_host.IsShared, $"A test of the process itself must set {nameof(NodeSettings.HasOwnProcess)}.");
        return $"/proc/{ProcessId}/{name}";
    }

    /// <summary>A node logs the end of each session. No test's session has this many commands and bytes.</summary>
    private void WriteLogMarker()
    {
        if (HasExited)
        {
            return;
        }

        using Dialogue pop3 = Dialogue.Connect(Pop3);
        pop3.Send(string.Concat(Enumerable.Repeat("CAPA\r\n", 5)) + "QUIT\r\n");
        while (pop3.TryReadLine() is not null)
        {
            // The replies do not matter. The node closes the connection after QUIT.
        }
    }

    [LibraryImport("libc", EntryPoint = "kill", SetLastError = true)]
    private static partial int Kill(int process, int signal);

    [GeneratedRegex(@"^.{0,60}\b(warn|error|fail|crit)", RegexOptions.IgnoreCase)]
    private static partial Regex Warning();

    [GeneratedRegex(@"\d+")]
    private static partial Regex Digits();
}
