using System.Reflection;
using System.Runtime.InteropServices;
using System.Text.Json;
using MailCluster.Actors.Jobs;
using MailCluster.NodeHost;

/// <summary>
/// Lets one process of the real program run several nodes, one after the other. The runtime calls this class before
/// the program's entry point if DOTNET_STARTUP_HOOKS names its assembly, and requires its name to have no namespace.
/// </summary>
/// <remarks>
/// NodeProcess in tests/Integration writes the requests to standard input, one per line. A JSON array of a working
/// directory and arguments runs the entry point. "drain" sends that run one SIGTERM, and "stop" sends more until it
/// ends. Both keep the process, and are answered with "-- stopped". If a run fails or ends in any other way, the
/// process exits with its code. "idle" waits for the node's background work, and is answered with "-- idle".
/// </remarks>
internal static partial class StartupHook
{
    private const int SignalTerminate = 15;

    private static readonly SemaphoreSlim Signalled = new(0);
    private static volatile bool s_isStopping;

    public static void Initialize()
    {
        ReadyRsaKeys.UseForDkim();

        // Handlers run in the reverse order of their registration, so this one runs after the node's.
        using var signal = PosixSignalRegistration.Create(PosixSignal.SIGTERM, context =>
        {
            if (s_isStopping)
            {
                context.Cancel = true;
                Signalled.Release();
            }
        });
        using HostWatch hosts = new();
        using var requests = new StreamReader(Console.OpenStandardInput());
        while (requests.ReadLine() is { } request)
        {
            Thread run = Start(request);
            string? end = requests.ReadLine();
            for (; end == "idle"; end = requests.ReadLine())
            {
                _ = ReportIdleAsync(hosts);
            }

            if (end is not ("stop" or "drain"))
            {
                break;
            }

            Stop(run, end == "drain" ? Timeout.InfiniteTimeSpan : TimeSpan.FromMilliseconds(100));
            Console.WriteLine("-- stopped");
        }

        Environment.Exit(0);
    }

    private static Thread Start(string request)
    {
        string[] words = [.. JsonElement.Parse(request).EnumerateArray().Select(word => word.GetString()!)];
        Environment.CurrentDirectory = words[0];
        s_isStopping = false;
        Thread run = new(() =>
        {
            int code = (int)Assembly.GetEntryAssembly()!.EntryPoint!.Invoke(null, [words[1..]])!;
            if (code != 0 || !s_isStopping)
            {
                Environment.Exit(code);
            }
        });
        run.Start();
        return run;
    }

    /// <summary>It answers on standard error, where the answer cannot end up inside a line of the log.</summary>
    private static async Task ReportIdleAsync(HostWatch hosts)
    {
        try
        {
            var work = (BackgroundWork)hosts.Services.GetService(typeof(BackgroundWork))!;
            await work.WaitUntilIdleAsync(flushesWrites: true, CancellationToken.None);
            await Console.Error.WriteLineAsync("-- idle");
        }
        catch (ObjectDisposedException failure)
        {
            // The host that was built last is the scratch node of a warm-up.
            await Console.Error.WriteLineAsync($"A node that has warmed up has no barrier: {failure.Message}");
        }
    }

    /// <summary>The first signal drains the node, and the next one ends its wait for clients and peers.</summary>
    private static void Stop(Thread run, TimeSpan betweenSignals)
    {
        s_isStopping = true;
        do
        {
            _ = Kill(Environment.ProcessId, SignalTerminate);
            Signalled.Wait();
        }
        while (!run.Join(betweenSignals));
    }

    [LibraryImport("libc", EntryPoint = "kill")]
    private static partial int Kill(int process, int signal);
}
