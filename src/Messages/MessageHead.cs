using System.Collections.Frozen;
using System.Collections.Immutable;

namespace MailCluster.Frontend.Imap;

/// <summary>What lists of messages show.</summary>
/// <param name="Envelope">As the response has it.</param>
/// <param name="Fields">Those of the header that clients ask for, as they were written, and an empty line.</param>
internal sealed record MessageHead(byte[] Envelope, byte[] Fields)
{
    /// <summary>Stored with each message: a new one needs a new <see cref="Actors.Storage.CachedText"/>.</summary>
    private static readonly ImmutableArray<string> Names =
    [
        "Date", "Subject", "From", "Sender", "Reply-To", "To", "Cc", "Bcc", "In-Reply-To", "Message-ID", "References",
        "Content-Type", "Content-Transfer-Encoding", "MIME-Version", "Importance", "Priority", "X-Priority", "Newsgroups",
        "List-Id", "List-Post", "List-Unsubscribe", "Disposition-Notification-To", "Return-Path", "X-Mailer",
    ];

    private static readonly FrozenSet<string> Known = Names.ToFrozenSet(StringComparer.OrdinalIgnoreCase);

    /// <summary>A hint for fields that are not UTF-8 (<see cref="CharsetHints.ReadForHeaderAsync"/>).</summary>
    public string? Charset { get; init; }

    /// <summary>The fields as searches see them, shared by all that do.</summary>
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
