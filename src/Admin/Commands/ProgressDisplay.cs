using Spectre.Console;

namespace MailCluster.Admin.Commands;

/// <summary>Shows the progress of long work: a bar on a terminal, and otherwise a line at every tenth.</summary>
internal static class ProgressDisplay
{
    /// <param name="work">Gets a callback that takes the amount done and the total.</param>
    public static async Task<T> RunAsync<T>(
        Terminal terminal, string description, bool isQuiet, Func<Action<long, long>, Task<T>> work)
    {
        if (terminal.IsInteractive && !isQuiet)
        {
            return await terminal.Ansi.Progress()
                .Columns(
                    new TaskDescriptionColumn(), new ProgressBarColumn(), new PercentageColumn(),
                    new RemainingTimeColumn())
                .StartAsync(progress =>
                {
                    var bar = progress.AddTask(description);
                    return work((done, total) => (bar.MaxValue, bar.Value) = (Math.Max(total, 1), done));
                });
        }

        var shown = 0L;
        return await work((done, total) =>
        {
            if (!isQuiet && total > 0 && Math.Min(done, total) * 10 / total is var tenths && tenths > shown)
            {
                shown = tenths;
                terminal.Error.WriteLine($"{description}: {tenths * 10} %");
            }
        });
    }
}
