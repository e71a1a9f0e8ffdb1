using System.Buffers;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mime;
using MimeKit;

namespace MailCluster.Messages;

/// <summary>
/// Writes BODYSTRUCTURE and BODY (RFC 9051 §7.5.2) with the fields as the sender wrote them. Only descriptions and
/// parameters in UTF-8 are changed: they become encoded words.
/// </summary>
internal sealed class StructureWriter(IBufferWriter<byte> output, MimeTree tree, bool isExtended, bool isRevision2)
{
    /// <summary>The default parameter for a text part that names no charset (RFC 2046 §4.1.2).</summary>
    public const string DefaultCharset = "\"charset\" \"us-ascii\"";

    public void Write(MimeEntity entity)
    {
        output.Say("(");
        if (entity is Multipart multipart)
        {
            Write(multipart);
        }
        else
        {
            WriteOne(entity);
        }

        output.Say(")");
    }

    private void Write(Multipart multipart)
    {
        if (multipart.Count == 0)
        {
            // The grammar requires at least one part, so present the body as that part, as BODY[1] does.
            WritePlainText(tree.OctetsOf(multipart), tree.LinesOf(multipart));
        }

        foreach (var part in multipart)
        {
            Write(part);
        }

        output.Say(" ");
        var header = tree.HeaderOf(multipart);
        output.SayRaw(header.Subtype);
        if (isExtended)
        {
            output.Say(" ");
            Write(header.Parameters);
            WriteEnd(header);
        }
    }

    private void WriteOne(MimeEntity entity)
    {
        var header = tree.HeaderOf(entity);
        output.SayRaw(header.Type);
        output.Say(" ");
        output.SayRaw(header.Subtype);
        output.Say(" ");
        var charset = PartHeader.Find(header.Parameters, "charset");
        Write(header.Parameters, lacksCharset: header.Is("text") && charset is null);
        output.Say(" ");
        output.SayRaw(header[HeaderId.ContentId]);
        output.Say(" ");
        output.SayRaw(EncodedWords.EncodeUtf8(header[HeaderId.ContentDescription]));
        output.Say(" ");
        output.SayRaw(header.EncodingName);
        output.Say($" {tree.OctetsOf(entity)}");
        // Only these types have an envelope (RFC 9051 §9, media-message). Clients reject one in any other type, and
        // IMAP4rev1 clients also reject one in message/global.
        var isMessage = header.Is("message", "rfc822") || (isRevision2 && header.Is("message", "global"));
        if (isMessage)
        {
            WriteMessage((entity as MimeKit.MessagePart)?.Message);
        }

        if (isMessage || header.Is("text"))
        {
            output.Say($" {tree.LinesOf(entity)}");
        }

        if (isExtended)
        {
            output.Say(" ");
            output.SayRaw(header[HeaderId.ContentMd5]);
            WriteEnd(header);
        }
    }

    /// <summary>Writes the envelope and structure of an attached message.</summary>
    /// <param name="message">
    /// Null if the message cannot be parsed, for example because it is in base64, which RFC 2046 §5.2.1 forbids.
    /// </param>
    private void WriteMessage(MimeMessage? message)
    {
        output.Say(" ");
        EnvelopeText.Write(output, HeaderText.Of(message));
        output.Say(" ");
        if (message?.Body is { } body)
        {
            Write(body);
        }
        else
        {
            WritePlainText(0, 0);
        }
    }

    private void WritePlainText(long octets, int lines) =>
        output.Say($"(\"text\" \"plain\" ({DefaultCharset}) NIL NIL \"7bit\" {octets} {lines})");

    /// <summary>Writes the disposition, language and location.</summary>
    private void WriteEnd(PartHeader header)
    {
        if (header.Disposition is { } disposition)
        {
            output.Say(" (");
            output.SayRaw(disposition.Value);
            output.Say(" ");
            Write(disposition.Parameters);
            output.Say(")");
        }
        else
        {
            output.Say(" NIL");
        }

        output.Say(" ");
        WriteLanguages(header[HeaderId.ContentLanguage] ?? "");
        output.Say(" ");
        output.SayRaw(header[HeaderId.ContentLocation]);
    }

    private void WriteLanguages(string field)
    {
        var tags = FieldText.WithoutComments(field).Split([',', ' ', '\t'], StringSplitOptions.RemoveEmptyEntries);
        for (var i = 0; i < tags.Length; i++)
        {
            output.Say(i == 0 ? "(" : " ");
            output.SayRaw(tags[i]);
        }

        output.Say(tags.Length == 0 ? "NIL" : ")");
    }

    private void Write(IReadOnlyList<(string Name, string Value)> parameters, bool lacksCharset = false)
    {
        if (parameters.Count == 0)
        {
            output.Say(lacksCharset ? $"({DefaultCharset})" : "NIL");
            return;
        }

        var before = "(";
        foreach (var parameter in parameters)
        {
            output.Say(before);
            output.SayRaw(parameter.Name);
            output.Say(" ");
            output.SayRaw(EncodedWords.EncodeUtf8(parameter.Value));
            before = " ";
        }

        output.Say(lacksCharset ? $" {DefaultCharset})" : ")");
    }
}
