namespace MailCluster.LoadTest.Results;

/// <summary>A file that is written at the end of a run.</summary>
internal static class OutputFile
{
    /// <summary>Fails before the run if the file could not be written after it. An existing file is kept.</summary>
    /// <param name="what">The kind of file, for error messages.</param>
    public static void Probe(string path, string what) => Try(path, what, () =>
    {
        var file = new FileInfo(path);
        if (file.Exists && file.Length == 0)
        {
            return; // it may be a pipe, whose reader would take the probe for the end of the data
        }

        var isNew = !file.Exists;
        File.Open(path, FileMode.OpenOrCreate, FileAccess.Write, FileShare.ReadWrite).Dispose();
        if (isNew)
        {
            File.Delete(path);
        }
    });

    public static void Write(string path, string what, byte[] contents) =>
        Try(path, what, () => File.WriteAllBytes(path, contents));

    private static void Try(string path, string what, Action action)
    {
        try
        {
            action();
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new LoadFaultException($"The {what} cannot be written to {path}: {exception.Message}");
        }
    }
}
