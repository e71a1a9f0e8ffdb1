using System.Text;

namespace MailCluster.Shared.Mime;

/// <summary>Common fields that show that a text is a mail header. Nearly every message has the first three.</summary>
[Flags]
internal enum KnownFields
{
    None = 0,
    From = 1,
    Date = 2,
    Subject = 4,
    To = 8,
    Cc = 16,
    MessageId = 32,
    Received = 64,
    Sender = 128,
    ReplyTo = 256,
    MimeVersion = 512,
    ContentType = 1024,
    ContentTransferEncoding = 2048,

    /// <summary>Any field whose name begins with "X-".</summary>
    Private = 4096,
}

/// <summary>The results of scanning a header section.</summary>
internal struct HeaderFindings
{
    public int ReceivedFields;
    public int LocalReceivedFields;
    public KnownFields Known;

    public readonly bool Has(KnownFields field) => (Known & field) != 0;

    /// <summary>Whether a known field, other than an X- field, has been found since the earlier findings.</summary>
    public readonly bool HasMoreThan(in HeaderFindings before) =>
        (Known & ~before.Known & ~KnownFields.Private) != 0;

    public static KnownFields Which(ReadOnlySpan<byte> name) => name.Length switch
    {
        2 when Ascii.EqualsIgnoreCase(name, "To"u8) => KnownFields.To,
        2 when Ascii.EqualsIgnoreCase(name, "Cc"u8) => KnownFields.Cc,
        4 when Ascii.EqualsIgnoreCase(name, "From"u8) => KnownFields.From,
        4 when Ascii.EqualsIgnoreCase(name, "Date"u8) => KnownFields.Date,
        6 when Ascii.EqualsIgnoreCase(name, "Sender"u8) => KnownFields.Sender,
        7 when Ascii.EqualsIgnoreCase(name, "Subject"u8) => KnownFields.Subject,
        8 when Ascii.EqualsIgnoreCase(name, "Received"u8) => KnownFields.Received,
        8 when Ascii.EqualsIgnoreCase(name, "Reply-To"u8) => KnownFields.ReplyTo,
        10 when Ascii.EqualsIgnoreCase(name, "Message-ID"u8) => KnownFields.MessageId,
        12 when Ascii.EqualsIgnoreCase(name, "MIME-Version"u8) => KnownFields.MimeVersion,
        12 when Ascii.EqualsIgnoreCase(name, "Content-Type"u8) => KnownFields.ContentType,
        25 when Ascii.EqualsIgnoreCase(name, "Content-Transfer-Encoding"u8) => KnownFields.ContentTransferEncoding,
        > 2 when Ascii.EqualsIgnoreCase(name[..2], "X-"u8) => KnownFields.Private,
        _ => KnownFields.None,
    };
}
