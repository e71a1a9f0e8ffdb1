using System.Collections.Frozen;
using System.Collections.Immutable;

namespace MailCluster.Messages;

/// <summary>The header data that clients need to show a message list.</summary>
/// <param name="Envelope">The ENVELOPE, formatted for an IMAP response.</param>
/// <param name="Fields">The commonly requested header fields, unchanged and followed by an empty line.</param>
internal sealed record MessageHead(byte[] Envelope, byte[] Fields)
{
    /// <summary>
    /// The cached fields. They are stored, so adding one needs a new <see cref="Actors.Storage.CachedText"/>.
    /// </summary>
    private static readonly ImmutableArray<string> Names =
    [
        "Date", "Subject", "From", "Sender", "Reply-To", "To", "Cc", "Bcc", "In-Reply-To", "Message-ID", "References",
        "Content-Type", "Content-Transfer-Encoding", "MIME-Version", "Importance", "Priority", "X-Priority", "Newsgroups",
        "List-Id", "List-Post", "List-Unsubscribe", "Disposition-Notification-To", "Return-Path", "X-Mailer",
    ];

    private static readonly FrozenSet<string> Known = Names.ToFrozenSet(StringComparer.OrdinalIgnoreCase);

    /// <summary>A hint for fields that are not UTF-8 (<see cref="CharsetHints.ReadForHeaderAsync"/>).</summary>
    public string? Charset { get; init; }

    /// <summary>The fields prepared for searching. All searches share this instance.</summary>
    public SearchedMessage Searched => field ??= new(Fields, charset: Charset);

    /// <summary>ENVELOPE for a client that has enabled UTF-8.</summary>
    public byte[] Utf8Envelope => System.Text.Ascii.IsValid(Fields) ? Envelope : EnvelopeText.Of(Fields, isUtf8: true);

    public static bool HasField(string name) => Known.Contains(name);

    public static MessageHead Of(ReadOnlyMemory<byte> header, string? charset = null)
    {
        var fields = HeaderChoice.Of(HeaderText.Shorten(header).Span, Names, isWanted: true);
        return new(EnvelopeText.Of(fields), fields) { Charset = charset };
    }
}
