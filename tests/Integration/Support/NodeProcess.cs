using System.Diagnostics;
using System.Text.Json;
using Xunit;

namespace MailCluster.Integration.Support;

/// <summary>
/// The process of a node. Most of a node's CPU time in a test goes to loading and compiling code, so a process that
/// survives its test runs the node of a later one, through the startup hook in tests/NodeHost.
/// </summary>
internal sealed class NodeProcess : IDisposable
{
    private const string Stopped = "-- stopped";
    private const string BecameIdle = "-- idle";

    /// <summary>The most nodes per process, because stopped nodes leave memory behind.</summary>
    private const int NodesMax = 40;

    private static readonly List<NodeProcess> Idle = [];

    /// <summary>The wrapper and the environment. Null if the process runs the program just once.</summary>
    private readonly string? _kind;
    private readonly List<Workplace> _served = [];
    private volatile LogBuffer _log = new();
    private volatile TaskCompletionSource _becameIdle = new();
    private int _openOutputs = 2;

    /// <summary>Its result is false if the process has exited instead.</summary>
    private volatile TaskCompletionSource<bool> _stopped = new();

    private NodeProcess(ProcessStartInfo start, string? kind)
    {
        _kind = kind;
        Process = new Process { StartInfo = start };
        Process.OutputDataReceived += (_, line) => Receive(line.Data);
        Process.ErrorDataReceived += (_, line) => Receive(line.Data);
    }

    public Process Process { get; }

    public bool IsShared => _kind is not null;

    public bool CanBeKept => IsShared && Nodes < NodesMax && !Process.HasExited;

    /// <summary>The number of nodes that a shared process has started.</summary>
    public int Nodes => _served.Count;

    /// <param name="arguments">The arguments that follow "serve".</param>
    /// <param name="log">Receives each line that the node prints.</param>
    public static NodeProcess Run(NodeSettings settings, bool mayShare, string[] arguments, LogBuffer log)
    {
        if (!mayShare)
        {
            string[] command = settings.Command ?? [settings.Program, "serve"];
            return new NodeProcess(StartOf(settings, [.. command, .. arguments]), null) { _log = log }.Start();
        }

        ProcessStartInfo start = StartOf(settings, [settings.Program]);
        start.RedirectStandardInput = true;
        start.Environment["DOTNET_STARTUP_HOOKS"] = Path.Combine(AppContext.BaseDirectory, "MailCluster.NodeHost.dll");
        string kind = string.Join('\n', [
            .. settings.Wrapper, .. start.Environment.Select(pair => pair.ToString()).Order(StringComparer.Ordinal)]);
        NodeProcess process =
            TakeIdle(kind, settings.Workplace) ?? new NodeProcess(start, kind) { _log = log }.Start();
        process._served.Add(settings.Workplace);
        (process._log, process._stopped) = (log, new());
        process.Process.StandardInput.WriteLine(
            JsonSerializer.Serialize<string[]>([settings.Workplace.Folder, "serve", .. arguments]));
        return process;
    }

    public static void EndIdle()
    {
        lock (Idle)
        {
            Idle.ForEach(process => process.Dispose());
            Idle.Clear();
        }
    }

    /// <summary>Ends the node and keeps the process for another. Returns false if it has exited or hangs.</summary>
    /// <param name="request">"drain" for the usual shutdown, or "stop" for one that waits for nobody.</param>
    public bool TryKeep(string request, TimeSpan longest)
    {
        try
        {
            Process.StandardInput.WriteLine(request);
        }
        catch (IOException)
        {
            return false; // it has just exited
        }

        if (!_stopped.Task.Wait(longest) || !_stopped.Task.Result)
        {
            return false;
        }

        // A later test's client could reach a listener that the stopped node has left open.
        if (Listening.PortsOf(Process.Id).ToList() is [_, ..] ports)
        {
            Process.Kill(entireProcessTree: true);
            Assert.Fail($"The stopped node has left ports open: {string.Join(", ", ports)}");
        }

        lock (Idle)
        {
            Idle.Add(this);
        }

        return true;
    }

    /// <summary>Runs the node's barrier for background work. Returns false if that does not end in time.</summary>
    public bool WaitUntilIdle(TimeSpan longest)
    {
        _becameIdle = new();
        Process.StandardInput.WriteLine("idle");
        return _becameIdle.Task.Wait(longest);
    }

    public void Dispose()
    {
        Process.Kill(entireProcessTree: true);
        Process.Dispose();
    }

    /// <summary>A node that is started again gets another process, so that only its files can carry state.</summary>
    private static NodeProcess? TakeIdle(string kind, Workplace workplace)
    {
        lock (Idle)
        {
            NodeProcess? found = Idle.FindLast(
                idle => idle._kind == kind && !idle._served.Contains(workplace) && !idle.Process.HasExited);
            return found is not null && Idle.Remove(found) ? found : null;
        }
    }

    private static ProcessStartInfo StartOf(NodeSettings settings, string[] command)
    {
        string[] words = [.. settings.Wrapper, .. command];
        ProcessStartInfo start = new(words[0], words.Skip(1))
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = settings.Workplace.Folder,
        };

        foreach ((string name, string value) in settings.Environment)
        {
            start.Environment[name] = value;
        }

        return start;
    }

    private NodeProcess Start()
    {
        Process.Start();
        Process.BeginOutputReadLine();
        Process.BeginErrorReadLine();
        return this;
    }

    private void Receive(string? line)
    {
        switch (line)
        {
            case null:
                if (Interlocked.Decrement(ref _openOutputs) == 0)
                {
                    _log.Complete();
                }

                _stopped.TrySetResult(false);
                break;
            case BecameIdle:
                _becameIdle.TrySetResult();
                break;
            case Stopped:
                _log.Complete();
                _log = new();
                _stopped.TrySetResult(true);
                break;
            default:
                _log.Add(line);
                break;
        }
    }
}
