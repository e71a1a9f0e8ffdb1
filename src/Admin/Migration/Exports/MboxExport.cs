using System.Buffers;
using System.Globalization;
using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage;

namespace MailCluster.Admin.Migration.Exports;

/// <summary>
/// Writes each folder as an mboxrd file, with flags and keywords in the header fields that Dovecot and mutt use. A tar
/// archive needs the size of a file first, so each folder is converted twice and nothing is written to disk.
/// </summary>
internal sealed class MboxExport(ExportArchive archive, ExportedBodies bodies)
{
    /// <summary>This many of the longest keywords fit into a line of 998 bytes (RFC 5322 §2.1.1).</summary>
    private const int KeywordsPerLine = 9;

    private static readonly (MessageAttributes Flag, char Letter)[] Letters =
    [
        (MessageAttributes.Answered, 'A'), (MessageAttributes.Flagged, 'F'), (MessageAttributes.Draft, 'T'),
        (MessageAttributes.Deleted, 'D'),
    ];

    private readonly ArrayBufferWriter<byte> _output = new();

    // The numbers of the messages whose content the measuring pass has not found. The second pass must find the same.
    private readonly HashSet<long> _erased = [];
    private readonly HashSet<long> _lost = [];

    public async Task WriteAsync(string root, ExportedFolder folder)
    {
        var (path, length) = ($"{root}/{ExportNames.OfFolder(folder.Row.Name)}", 0L);
        _erased.Clear();
        _lost.Clear();
        await foreach (var piece in ConvertAsync(folder, isMeasuring: true))
        {
            length += piece.Length;
        }

        await archive.AddLinesAsync($"{path}.{ExportNames.FolderDetails}", folder.Details);
        await archive.AddFileAsync(
            $"{path}.mbox", new PieceStream(length, ConvertAsync(folder, isMeasuring: false)));
    }

    private static string HeaderOf(ExportedFolder folder, FolderMessage message)
    {
        // The date has the form of asctime(3), in UTC (RFC 4155 Appendix A).
        var date = DateTimeOffset.FromUnixTimeMilliseconds(message.InternalDate);
        var text = new StringBuilder().Append(
            CultureInfo.InvariantCulture,
            $"From MAILER-DAEMON {date:ddd MMM} {date.Day,2} {date:HH:mm:ss yyyy}\n");
        Add("Status", message.IsSeen ? "RO" : "O");
        var letters = Letters.Where(each => (message.Flags & each.Flag) != 0).Select(static each => each.Letter);
        Add("X-Status", string.Concat(letters));
        Add("X-Keywords", string.Join(
            "\n ",
            message.AllKeywords.NamesIn(folder.View.Keywords).Chunk(KeywordsPerLine)
                .Select(static keywords => string.Join(' ', keywords))));
        Add("X-UIDL", folder.UniqueIdOf(message));
        return text.ToString();

        void Add(string name, string? value) => text.Append(string.IsNullOrEmpty(value) ? "" : $"{name}: {value}\n");
    }

    private async ValueTask<IAsyncEnumerable<ReadOnlyMemory<byte>>?> OpenToMeasureAsync(
        ExportedFolder folder, FolderMessage message)
    {
        if (await bodies.OpenAsync(message) is not { } pieces)
        {
            _erased.Add(message.Number.Value);
            bodies.CountErased(folder, message);
            return null;
        }

        if (bodies.NoticeOctets is not null)
        {
            _lost.Add(message.Number.Value);
        }

        bodies.Count(folder, message);
        return pieces;
    }

    private async ValueTask<IAsyncEnumerable<ReadOnlyMemory<byte>>?> OpenAgainAsync(FolderMessage message)
    {
        if (_erased.Contains(message.Number.Value))
        {
            return null;
        }

        var pieces = await bodies.OpenAsync(message)
            ?? throw new StoreUnavailableException("A message was erased while its folder was exported.");
        if (bodies.NoticeOctets.HasValue != _lost.Contains(message.Number.Value))
        {
            throw new StoreUnavailableException("A message was lost or repaired while its folder was exported.");
        }

        return pieces;
    }

    private async IAsyncEnumerable<ReadOnlyMemory<byte>> ConvertAsync(ExportedFolder folder, bool isMeasuring)
    {
        foreach (var message in folder.View.Messages())
        {
            var opening = isMeasuring ? OpenToMeasureAsync(folder, message) : OpenAgainAsync(message);
            if (await opening is not { } pieces)
            {
                continue;
            }

            var text = new MboxText(_output);
            _output.ResetWrittenCount();
            _ = Encoding.UTF8.GetBytes(HeaderOf(folder, message), _output);
            await foreach (var piece in pieces)
            {
                text.Add(piece.Span);
                yield return _output.WrittenMemory;
                _output.ResetWrittenCount();
            }

            text.End();
            yield return _output.WrittenMemory;
        }
    }
}
