using System.Globalization;
using Xunit.Runner.InProc.SystemConsole;

namespace MailCluster.Simulation;

/// <summary>
/// Runs as a test project, or with <c>--seeds N [--from S]</c>, <c>--seed S [--trace]</c>, <c>--traces FROM COUNT</c>
/// or <c>--planted BUG --seeds N</c>. <c>--hand-off S</c> traces one double drain, <c>--hand-offs N</c> runs many, and
/// <c>--nodes N</c> measures a large cluster. <c>--wait DELAYS</c> before <c>--seed S</c> or <c>--seeds N</c> runs
/// <see cref="WaitingRun"/>.
/// </summary>
internal static class Program
{
    private static async Task<int> Main(string[] args)
    {
        switch (args)
        {
            case ["--seeds", var count]:
                return Many(1, Number(count));
            case ["--seeds", var count, "--from", var from]:
                return Many((ulong)Number(from), Number(count));
            case ["--seed", var seed]:
                return One((ulong)Number(seed), null);
            case ["--seed", var seed, "--trace"]:
                return One((ulong)Number(seed), Console.Out);
            case ["--planted", var name, "--seeds", var count]:
                return Many(1, Number(count), Enum.Parse<Planted>(name));
            case ["--hand-off", var seed]:
                return Show(HandOffRun.Of((ulong)Number(seed), Console.Out));
            case ["--hand-offs", var count]:
                return Many(1, Number(count), static seed => HandOffRun.Of(seed));
            case ["--wait", var delays, "--seed", var seed]:
                return Show(WaitingRun.Of((ulong)Number(seed), Enum.Parse<Delays>(delays), Console.Out));
            case ["--wait", var delays, "--seeds", var count]:
                return Many(1, Number(count), seed => WaitingRun.Of(seed, Enum.Parse<Delays>(delays)));
            case ["--nodes", var count]:
                return Show(LargeClusterRun.Of((int)Number(count), Console.Out));
            case ["--traces", var from, var count]:
                for (var i = 0; i < Number(count); i++)
                {
                    var seed = (ulong)(Number(from) + i);
                    Console.WriteLine($"{seed} {SimulationRun.Of(seed).Trace:x16}");
                }

                return 0;
            default:
                return await ConsoleRunner.Run(args);
        }
    }

    private static long Number(string text) => long.Parse(text, NumberStyles.None, CultureInfo.InvariantCulture);

    private static int One(ulong seed, TextWriter? trace) => Show(SimulationRun.Of(seed, trace));

    private static int Show(RunResult result)
    {
        Console.WriteLine(result);
        return result.Failure is null ? 0 : 1;
    }

    private static int Many(ulong from, long count, Planted planted = Planted.None) =>
        Many(from, count, seed => SimulationRun.Of(seed, null, planted));

    private static int Many(ulong from, long count, Func<ulong, RunResult> run)
    {
        var summary = SeedRunner.Run(from, count, run);
        foreach (var failure in summary.Failures)
        {
            Console.WriteLine(failure);
        }

        Console.WriteLine(summary);
        return summary.Failures.IsEmpty ? 0 : 1;
    }
}
