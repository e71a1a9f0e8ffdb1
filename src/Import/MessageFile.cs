using MailCluster.Admin.Migration.MailUploads;
using MailCluster.Shared.Mime;

namespace MailCluster.Import;

/// <summary>
/// Opens a file that holds one message, possibly compressed. Stray files that are not messages are recognized by their
/// names or first bytes.
/// </summary>
internal static class MessageFile
{
    /// <summary>The number of bytes that are inspected. A message line has at most 1000 (RFC 5322 §2.1.1).</summary>
    private const int BeginningOctets = 1024;

    private static readonly string[] FilesOfWindows = ["Thumbs.db", "ehthumbs.db", "desktop.ini"];

    /// <summary>The first bytes of a file encrypted by Dovecot's mail_crypt plugin.</summary>
    private static readonly byte[] Encrypted = [.. "CRYPTED"u8, 3, 7];

    /// <exception cref="SourceFault">The file is not a message or cannot be read.</exception>
    public static OpenedMessage Open(string path, long octetsMax = UploadedBody.OctetsMax)
    {
        if (FilesOfWindows.Contains(Path.GetFileName(path), StringComparer.OrdinalIgnoreCase))
        {
            throw new SourceFault("The file is a Windows system file, not a message.");
        }

        Span<byte> buffer = stackalloc byte[BeginningOctets];
        var content = OpenFile(path);
        try
        {
            var octets = content.Length;
            var length = content.ReadAtLeast(buffer, buffer.Length, throwOnEndOfStream: false);
            var packing = Packing.Of(buffer[..length]);
            if (packing is not null)
            {
                octets = packing.Measure(() => OpenFile(path), octetsMax, buffer, out length);
            }

            var leading = FindMessage(buffer[..length], out var form);
            content.Position = 0;
            var unpacked = packing?.Unpack(content) ?? content;
            unpacked.ReadExactly(buffer[..leading]);
            octets -= leading;
            return new(new StoredFormStream(unpacked, octets, MboxQuoting.None, form.EndsLinesInCr), octets);
        }
        catch
        {
            content.Dispose();
            throw;
        }
    }

    /// <summary>Returns the number of bytes before the message: a byte order mark and any mbox "From " lines.</summary>
    private static int FindMessage(ReadOnlySpan<byte> beginning, out TextForm form)
    {
        if (beginning.IsEmpty)
        {
            throw new SourceFault("The file is empty.");
        }

        if (beginning.StartsWith(Encrypted))
        {
            throw new SourceFault("The file is encrypted by Dovecot's mail_crypt plugin: have Dovecot decrypt it first.");
        }

        form = TextForm.Of(beginning);
        var lineEnd = form.EndsLinesInCr ? (byte)'\r' : (byte)'\n';
        var at = form.MarkOctets;
        while (beginning[at..].IndexOf(lineEnd) is >= 0 and var end
            && HeaderLine.IsOldFrom(beginning.Slice(at, end)))
        {
            at += end + 1;
        }

        // If no header follows, the "From " lines are part of the text.
        return !HeaderSection.NameOf(beginning[at..]).IsEmpty ? at
            : !IsBinary(beginning) ? form.MarkOctets
            : throw new SourceFault("The file is not a message: it begins with binary data.");
    }

    /// <summary>Returns true if the bytes include control characters that do not occur in text.</summary>
    private static bool IsBinary(ReadOnlySpan<byte> octets) =>
        octets.IndexOfAnyInRange((byte)0, (byte)8) >= 0 || octets.IndexOfAnyInRange((byte)14, (byte)26) >= 0;

    private static FileStream OpenFile(string path) =>
        new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, 1);
}
