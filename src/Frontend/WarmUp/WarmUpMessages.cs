using System.Globalization;

namespace MailCluster.Frontend.WarmUp;

/// <summary>Makes the messages of the warm-up. Plain, multipart and large mail each take other code.</summary>
internal static class WarmUpMessages
{
    /// <summary>Large enough to be stored in chunks.</summary>
    private const int AttachmentBytes = 300 * 1024;

    /// <summary>Large messages are rare, because they take time without calling more methods.</summary>
    private const int RoundsPerAttachment = 32;

    private const string Alternatives = """
        Content-Type: multipart/alternative; boundary="text"

        --text
        Content-Type: text/plain; charset=utf-8
        Content-Transfer-Encoding: quoted-printable

        The caf=C3=A9 opens at nine. See https://warm-up.test/hours for the other days.
        --text
        Content-Type: text/html; charset=utf-8

        <html><body><p>The caf&eacute; opens at <a href="https://warm-up.test/hours">nine</a>.</p></body></html>
        --text--
        """;

    private const string PlainText = """
        Content-Type: text/plain; charset=us-ascii

        This message exists only while the node warms up.
        """;

    /// <summary>The result ends with CRLF, and has no line that begins with a dot.</summary>
    public static string Make(int round, string sender, string recipient)
    {
        var message = string.Create(CultureInfo.InvariantCulture, $"""
            From: "Warm-up" <{sender}>
            To: <{recipient}>
            Subject: =?utf-8?q?Caf=C3=A9?= {round}
            Date: Thu, 01 Jan 2026 00:00:00 +0000
            Message-ID: <{round}@{ScratchNode.Domain}>
            MIME-Version: 1.0
            {ContentOf(round)}

            """);
        return message.ReplaceLineEndings("\r\n");
    }

    private static string ContentOf(int round)
    {
        if (round % RoundsPerAttachment == 1)
        {
            return WithAttachment();
        }

        return round % 2 == 0 ? Alternatives : PlainText;
    }

    private static string WithAttachment() => $"""
        Content-Type: multipart/mixed; boundary="parts"

        --parts
        {PlainText}
        --parts
        Content-Type: application/pdf
        Content-Disposition: attachment; filename="hours.pdf"
        Content-Transfer-Encoding: base64

        {Convert.ToBase64String(new byte[AttachmentBytes], Base64FormattingOptions.InsertLineBreaks)}
        --parts--
        """;
}
