using System.Security.Cryptography;
using System.Text;
using MailCluster.Admin.Commands;

namespace MailCluster.Frontend.Commands.Init;

/// <summary>
/// The place of the new configuration. The text is staged beside it and renamed as init's last step, so the file
/// exists only when the host is completely set up.
/// </summary>
internal sealed class ConfigurationTarget : IDisposable
{
    /// <summary>SHA-256 of deploy/debian/mailcluster.json; a test compares the two.</summary>
    public const string PackagedDigest = "37ae4365a227ac2be1d5f3d28faf6fc2b7f060c2cbceb46df374f67f8efb12b1";

    /// <summary>The file has no secrets, and the node's user must be able to read it whatever the umask is.</summary>
    public const UnixFileMode Readable =
        UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.OtherRead;

    private const UnixFileMode Searchable =
        Readable | UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    private readonly string _staged;

    /// <exception cref="CommandException">A file other than the package's unedited one is there.</exception>
    public ConfigurationTarget(string file)
    {
        FullPath = Path.GetFullPath(file);
        _staged = $"{FullPath}.init-{Path.GetRandomFileName()}";
        PackagedCopy = Path.Exists(FullPath) ? $"{FullPath}.dist" : null;
        RefuseToOverwrite();
    }

    public string FullPath { get; }

    /// <summary>Where the package's unedited file is kept; null when there is no such file.</summary>
    public string? PackagedCopy { get; }

    public string DefaultDataDirectory => FullPath.StartsWith("/etc/", StringComparison.Ordinal)
        ? CommandHints.ServiceDirectory : Path.Combine(Path.GetDirectoryName(FullPath)!, "data");

    /// <summary>Outside the data directory, so that a copy of that directory does not contain the key.</summary>
    public string MasterKeyFile => Path.Combine(Path.GetDirectoryName(FullPath)!, "master.key");

    /// <returns>The staged file, which can be loaded like the final one.</returns>
    public string Stage(string text)
    {
        CreateDirectory(Path.GetDirectoryName(FullPath)!);
        using var stream = new FileStream(_staged, FileMode.CreateNew, FileAccess.Write);
        File.SetUnixFileMode(stream.SafeFileHandle, Readable);
        stream.Write(Encoding.UTF8.GetBytes(text));
        stream.Flush(flushToDisk: true);
        return _staged;
    }

    public void Publish()
    {
        RefuseToOverwrite();
        if (PackagedCopy is not null && !Path.Exists(PackagedCopy))
        {
            File.Copy(FullPath, PackagedCopy);
        }

        File.Move(_staged, FullPath, overwrite: PackagedCopy is not null);

        // Files that were staged by earlier runs which were killed.
        var pattern = $"{Path.GetFileName(FullPath)}.init-????????.???";
        Array.ForEach(Directory.GetFiles(Path.GetDirectoryName(FullPath)!, pattern), File.Delete);
    }

    public void Dispose()
    {
        if (File.Exists(_staged))
        {
            File.Delete(_staged);
        }
    }

    private static void CreateDirectory(string directory)
    {
        if (!Directory.Exists(directory))
        {
            CreateDirectory(Path.GetDirectoryName(directory)!);
            Directory.CreateDirectory(directory).UnixFileMode = Searchable;
        }
    }

    private void RefuseToOverwrite()
    {
        if (Directory.Exists(FullPath) || Path.EndsInDirectorySeparator(FullPath))
        {
            throw new CommandException(
                ExitCode.Usage, $"{FullPath} is a directory. --config takes the name of the file to write.");
        }

        if (Path.Exists(FullPath) && !IsPackaged())
        {
            var hints = new CommandHints(FullPath);
            throw new CommandException(ExitCode.Refused, $"""
                {FullPath} already exists, and init never overwrites a configuration.
                To check this host:  {hints.Command("doctor")}
                To add a domain:     {hints.Command("domain add DOMAIN")}
                To set up a new host, move the file away or name another one with --config.
                """);
        }
    }

    private bool IsPackaged()
    {
        if (new FileInfo(FullPath) is not { LinkTarget: null, Length: > 0 })
        {
            return false;
        }

        using var stream = File.OpenRead(FullPath);
        return Convert.ToHexStringLower(SHA256.HashData(stream)) == PackagedDigest;
    }
}
