using System.Globalization;

namespace MailCluster.Frontend.Tests.Edge;

/// <summary>
/// Simulates a Kubernetes secret mount. Each file is a link to "..data/NAME", and "..data" is a link to the current
/// version's folder. A renewal replaces only "..data". All versions have the same modification time here, as restored
/// or copied files can.
/// </summary>
internal sealed class MountedSecret : IDisposable
{
    private static readonly DateTime s_written = new(2026, 1, 2, 3, 4, 5, DateTimeKind.Utc);

    private readonly string _directory = Directory.CreateTempSubdirectory("mailcluster-test-").FullName;
    private int _version;

    /// <summary>Publishes the files as a new version. Returns their paths in the mount, which never change.</summary>
    public string[] Publish(params string[] sources)
    {
        var version = "..version_" + (++_version).ToString(CultureInfo.InvariantCulture);
        Directory.CreateDirectory(Path.Combine(_directory, version));
        foreach (var source in sources)
        {
            var copy = Path.Combine(_directory, version, Path.GetFileName(source));
            File.Copy(source, copy);
            File.SetLastWriteTimeUtc(copy, s_written);
        }

        var link = Path.Combine(_directory, "..data");
        File.Delete(link);
        File.CreateSymbolicLink(link, version);
        return Array.ConvertAll(sources, source =>
        {
            var name = Path.GetFileName(source);
            var file = Path.Combine(_directory, name);
            if (_version == 1)
            {
                File.CreateSymbolicLink(file, Path.Combine("..data", name));
            }

            return file;
        });
    }

    public void Dispose() => Directory.Delete(_directory, recursive: true);
}
