using MailCluster.Shared.Limits;

namespace MailCluster.Frontend.Commands.Doctor;

/// <summary>Checks the free space and the ownership of the data directory.</summary>
internal static class DiskCheck
{
    public const string Name = "disk";

    private const string FreeSpaceFix =
        "Free or add space on this file system, or move Node.DataDirectory. The limit is BackPressure.MinFreeDisk.";

    /// <param name="reusableBytes">Free pages in the store, which the node counts in part.</param>
    public static async Task<List<Finding>> RunAsync(DoctorContext context, long reusableBytes)
    {
        var directory = context.DataDirectory;
        if (File.Exists(directory))
        {
            return [Finding.Error(directory, "This is a file, not a directory.", "Correct Node.DataDirectory.")];
        }

        List<Finding> findings = [CheckSpace(directory, context.Options.BackPressure.MinFreeDisk, reusableBytes)];
        if (context.Hints.AllowDirectory(directory) is { } fix)
        {
            findings.Add(Finding.Warning(directory, "mailcluster.service does not allow writing here.", fix));
        }

        if (context.Account is { } account && await account.FindForeignFileAsync() is { } file)
        {
            findings.Add(Finding.Error(
                file, $"The node runs as {account.Name}, but another user owns this file.",
                $"chown -R {account.Name}: {CommandHints.Quote(directory)}"));
        }

        return findings;
    }

    private static Finding CheckSpace(string directory, long minimum, long reusableBytes)
    {
        var existing = directory;
        while (!Directory.Exists(existing))
        {
            existing = Path.GetDirectoryName(existing)!;
        }

        long free;
        try
        {
            var reading = new ResourceReading(new DriveInfo(existing).AvailableFreeSpace, reusableBytes, null, []);
            free = new ResourceThresholds(minimum, null).FreeDisk(reading) ?? 0;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return Finding.Warning(
                directory, $"The free space cannot be read: {e.Message}", "Run doctor with sudo, and check the mount.");
        }

        var figures = $"{Size(free)} free; the node refuses new mail below {Size(minimum)}.";
        return free < minimum ? Finding.Error(directory, $"Only {figures}", FreeSpaceFix)
            : free / 2 < minimum ? Finding.Warning(directory, $"Only {figures}", FreeSpaceFix)
            : Finding.Ok(directory, figures);
    }

    private static string Size(long bytes) =>
        bytes < 1L << 30 ? $"{bytes >> 20} MiB" : FormattableString.Invariant($"{(double)bytes / (1L << 30):0.#} GiB");
}
