using System.Buffers.Text;
using System.Globalization;
using System.Text;
using MailCluster.Admin.Migration.MailUploads;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Mime;
using MimeKit.Utils;

namespace MailCluster.Import;

/// <summary>Extracts flags and other metadata from the header of an mbox message.</summary>
internal sealed class MboxHeader
{
    /// <summary>The Expunged bit of nsMsgMessageFlags in X-Mozilla-Status.</summary>
    private const uint MozillaExpunged = 0x0008;

    /// <summary>
    /// The bit in X-Mozilla-Status2 (the upper 16 flag bits) for a message deleted on the IMAP server.
    /// </summary>
    private const uint MozillaDeleted = 0x0020_0000;

    /// <summary>A Content-Length of this size or more is implausible and is ignored.</summary>
    private const long ContentLengthMax = 1L << 50;

    private bool _isInKeywords;
    private bool _hasFolderData;
    private bool _isNamedFolderData;

    public string? UniqueId { get; private set; }

    public MessageAttributes Flags { get; private set; }

    /// <summary>The keywords in the field X-Keywords.</summary>
    public List<string> Keywords { get; } = [];

    /// <summary>The body size in bytes, according to the Content-Length field.</summary>
    public long? ContentLength { get; private set; }

    /// <summary>The value of the Date field.</summary>
    public DateTimeOffset? Date { get; private set; }

    /// <summary>True if the user deleted the message. Thunderbird keeps it until the folder is compacted.</summary>
    public bool IsDeleted { get; private set; }

    /// <summary>
    /// True for the pseudo-message at the start of an mbox in which Dovecot and UW-IMAP store folder metadata.
    /// </summary>
    public bool IsFolderData => _hasFolderData && _isNamedFolderData;

    /// <param name="line">A header line without its line ending.</param>
    public void Take(ReadOnlySpan<byte> line)
    {
        var name = HeaderSection.NameOf(line);
        _isInKeywords = name.IsEmpty ? _isInKeywords : Ascii.EqualsIgnoreCase(name, "X-Keywords"u8);
        if (_isInKeywords)
        {
            var text = Encoding.Latin1.GetString(name.IsEmpty ? line : line[(line.IndexOf((byte)':') + 1)..]);
            Keywords.AddRange(
                text.Split(' ', '\t').Where(UploadHeaders.IsKeyword).Take(KeywordSet.Capacity - Keywords.Count));
        }

        if (name.IsEmpty)
        {
            return;
        }

        var value = line[(line.IndexOf((byte)':') + 1)..].Trim(" \t"u8);
        switch (Encoding.ASCII.GetString(name).ToLowerInvariant())
        {
            case "x-uidl":
                UniqueId = Encoding.Latin1.GetString(value);
                break;
            case "status" or "x-status":
                TakeStatus(value);
                break;
            case "x-mozilla-status":
                TakeMozillaStatus(value);
                break;
            case "x-mozilla-status2":
                IsDeleted |= (ReadHexadecimal(value) & MozillaDeleted) != 0;
                break;
            case "content-length":
                ContentLength = Utf8Parser.TryParse(value, out long length, out var used) && used == value.Length
                    && length is >= 0 and < ContentLengthMax ? length : null;
                break;
            case "date":
                Date = DateUtils.TryParse(Encoding.Latin1.GetString(value), out var date) ? date : null;
                break;
            case "x-imap":
                _hasFolderData = true;
                break;
            case "subject":
                _isNamedFolderData = value.StartsWith("DON'T DELETE THIS MESSAGE -- FOLDER INTERNAL DATA"u8);
                break;
        }
    }

    private static uint ReadHexadecimal(ReadOnlySpan<byte> value) =>
        uint.TryParse(value, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var number) ? number : 0;

    private void TakeStatus(ReadOnlySpan<byte> value)
    {
        foreach (var letter in value)
        {
            Flags |= letter switch
            {
                (byte)'R' => MessageAttributes.Seen,
                (byte)'A' => MessageAttributes.Answered,
                (byte)'F' => MessageAttributes.Flagged,
                (byte)'D' => MessageAttributes.Deleted,
                (byte)'T' => MessageAttributes.Draft,
                _ => MessageAttributes.None,
            };
        }
    }

    private void TakeMozillaStatus(ReadOnlySpan<byte> value)
    {
        var status = ReadHexadecimal(value);
        IsDeleted |= (status & MozillaExpunged) != 0;
        Flags |= ((status & 1) != 0 ? MessageAttributes.Seen : MessageAttributes.None)
            | ((status & 2) != 0 ? MessageAttributes.Answered : MessageAttributes.None)
            | ((status & 4) != 0 ? MessageAttributes.Flagged : MessageAttributes.None);
    }
}
