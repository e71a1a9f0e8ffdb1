using System.Formats.Tar;
using System.Text;
using MailCluster.Storage;

namespace MailCluster.Admin.Migration.Exports;

/// <summary>Writes the files of an export as a tar archive. Only their owner may read them.</summary>
internal sealed class ExportArchive(TarWriter tar, DateTimeOffset now, CancellationToken cancellationToken)
{
    private const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    public Task AddDirectoryAsync(string path) => tar.WriteEntryAsync(
        new GnuTarEntry(TarEntryType.Directory, path + "/")
        {
            Mode = Private | UnixFileMode.UserExecute,
            ModificationTime = now,
        },
        cancellationToken);

    /// <summary>Adds the content and disposes of it.</summary>
    public async Task AddFileAsync(string path, Stream content, DateTimeOffset? modified = null)
    {
        await using (content)
        {
            await tar.WriteEntryAsync(
                new GnuTarEntry(TarEntryType.RegularFile, path)
                {
                    Mode = Private,
                    ModificationTime = modified < DateTimeOffset.UnixEpoch ? DateTimeOffset.UnixEpoch : modified ?? now,
                    DataStream = content,
                },
                cancellationToken);
        }
    }

    /// <param name="lines">Is enumerated twice, first for the size, so that it need not be held in memory.</param>
    public Task AddLinesAsync(string path, IEnumerable<string> lines) => AddFileAsync(
        path,
        new PieceStream(
            lines.Sum(static line => Encoding.UTF8.GetByteCount(line) + 1L),
            lines.Select(static line => (ReadOnlyMemory<byte>)Encoding.UTF8.GetBytes(line + "\n"))
                .ToAsyncEnumerable()));
}
