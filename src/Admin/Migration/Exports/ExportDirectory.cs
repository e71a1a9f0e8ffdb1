using System.Formats.Tar;
using System.Text.Json;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Migration.Exports;

/// <summary>Unpacks an export into a directory while it is downloaded. Only the owner may read the files.</summary>
internal sealed class ExportDirectory
{
    private const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    private static readonly TimeSpan SilenceMax = TimeSpan.FromMinutes(30);

    private readonly byte[] _buffer = new byte[128 * 1024];

    /// <exception cref="CommandException">The path is in use.</exception>
    public ExportDirectory(string path)
    {
        Root = path.Length > 0
            ? Path.TrimEndingDirectorySeparator(Path.GetFullPath(path))
            : throw new CommandException(ExitCode.Usage, "The directory needs a name.");
        if (File.Exists(Root) || (Directory.Exists(Root) && Directory.EnumerateFileSystemEntries(Root).Any()))
        {
            throw new CommandException(ExitCode.Refused, $"{Root} is in use. Name a new or empty directory.");
        }
    }

    public string Root { get; }

    /// <param name="written">Receives the number of bytes written so far.</param>
    /// <exception cref="IOException">The download ended early, or a file cannot be written.</exception>
    /// <exception cref="InvalidDataException">The content is not an export.</exception>
    /// <exception cref="OperationCanceledException">The node has sent nothing for a long time.</exception>
    public async Task<ExportSummary> UnpackAsync(
        Stream archive, Action<long> written, CancellationToken cancellationToken)
    {
        // An mbox is measured before it is sent, which takes minutes for a very large folder.
        using var silence = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        await using var tar = new TarReader(archive, leaveOpen: true);
        var (total, last) = (0L, "");
        MakeDirectory(Root);
        silence.CancelAfter(SilenceMax);
        while (await tar.GetNextEntryAsync(copyData: false, silence.Token) is { } entry)
        {
            last = entry.Name;
            var path = PathOf(entry);
            MakeDirectory(entry.EntryType == TarEntryType.Directory ? path : Path.GetDirectoryName(path)!);
            if (entry.EntryType == TarEntryType.RegularFile)
            {
                await WriteAsync(entry, path, Advance, silence.Token);
            }

            Advance(0);
        }

        return last == ExportNames.Summary && JsonSerializer.Deserialize(
            await File.ReadAllTextAsync(Path.Combine(Root, last), cancellationToken), ExportJson.Default.ExportSummary)
            is { } summary ? summary : throw new IOException("The download ended early.");

        void Advance(int octets)
        {
            silence.CancelAfter(SilenceMax);
            written(total += octets);
        }
    }

    /// <summary>Creates each missing level itself, because the mode applies only to the last one.</summary>
    private static void MakeDirectory(string path)
    {
        if (Directory.Exists(path))
        {
            return;
        }

        MakeDirectory(Path.GetDirectoryName(path)!);
        _ = OperatingSystem.IsWindows()
            ? Directory.CreateDirectory(path)
            : Directory.CreateDirectory(path, Private | UnixFileMode.UserExecute);
    }

    private string PathOf(TarEntry entry) =>
        entry.EntryType is TarEntryType.Directory or TarEntryType.RegularFile && !entry.Name.Contains('\0')
        && Path.GetFullPath(entry.Name, Root) is var path
        && path.StartsWith(Root + Path.DirectorySeparatorChar, StringComparison.Ordinal)
            ? path
            : throw new InvalidDataException("The archive has a link, or a name outside the directory.");

    private async Task WriteAsync(TarEntry entry, string path, Action<int> advance, CancellationToken cancellationToken)
    {
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write, BufferSize = 0 };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = Private;
        }

        await using var file = new FileStream(path, options);
        var content = entry.DataStream ?? Stream.Null;
        while (await content.ReadAsync(_buffer, cancellationToken) is > 0 and var count)
        {
            await file.WriteAsync(_buffer.AsMemory(0, count), cancellationToken);
            advance(count);
        }

        File.SetLastWriteTimeUtc(file.SafeFileHandle, entry.ModificationTime.UtcDateTime);
    }
}
