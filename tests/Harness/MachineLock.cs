namespace MailCluster.Harness;

/// <summary>A lock among all test processes of this user. The kernel releases it if its process dies.</summary>
public static class MachineLock
{
    /// <summary>The error EWOULDBLOCK of flock(2), with which .NET implements <see cref="FileShare.None"/>.</summary>
    private static readonly int WouldBlock = OperatingSystem.IsMacOS() ? 35 : 11;

    public static async Task<IDisposable> TakeAsync(string name, CancellationToken cancellationToken)
    {
        // The next process holds this file while it waits, so the holder cannot take the lock again before it.
        using var next = await OpenAsync($"{name}.next", cancellationToken);
        return await OpenAsync($"{name}.lock", cancellationToken);
    }

    private static async Task<IDisposable> OpenAsync(string file, CancellationToken cancellationToken)
    {
        // TMPDIR differs between the suites.
        var path = $"/tmp/mailcluster-tests-{Environment.UserName}-{file}";
        while (true)
        {
            try
            {
                return File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.Write, FileShare.None);
            }
            catch (IOException error) when (error.HResult == WouldBlock)
            {
                await Task.Delay(200, cancellationToken);
            }
        }
    }
}
