using System.Buffers;
using MailCluster.Shared.Imap;
using MimeKit;

namespace MailCluster.Frontend.Imap;

/// <summary>BODYSTRUCTURE and BODY (RFC 9051 §7.5.2, body).</summary>
internal sealed class StructureWriter(IBufferWriter<byte> output, MimeTree tree, bool isExtended, bool isRevision2)
{
    /// <summary>The parameter of a text that names no charset (RFC 2046 §4.1.2).</summary>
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
            // The grammar wants a part. Its text stands in for one, as BODY[1] sends it.
            WritePlainText(tree.OctetsOf(multipart), tree.LinesOf(multipart));
        }

        foreach (var part in multipart)
        {
            Write(part);
        }

        output.Say(" ");
        output.SayString(multipart.ContentType.MediaSubtype);
        if (isExtended)
        {
            output.Say(" ");
            Write(multipart.ContentType.Parameters);
            WriteEnd(multipart);
        }
    }

    private void WriteOne(MimeEntity entity)
    {
        var type = entity.ContentType;
        output.SayString(type.MediaType);
        output.Say(" ");
        output.SayString(type.MediaSubtype);
        output.Say(" ");
        Write(type.Parameters, lacksCharset: type.IsMimeType("text", "*") && type.Charset is null);
        output.Say(" ");
        output.SayNullable(entity.ContentId is { } id ? $"<{id}>" : null);
        output.Say(" ");
        output.SayNullable(EnvelopeText.Encode(entity.Headers[HeaderId.ContentDescription]));
        output.Say(" ");
        output.SayString(entity.Headers[HeaderId.ContentTransferEncoding]?.Trim().ToLowerInvariant() is
            { Length: > 0 } encoding ? EnvelopeText.Encode(encoding)! : "7bit");
        output.Say($" {tree.OctetsOf(entity)}");
        // RFC 9051 §9, media-message. Clients take an envelope in any other type for a broken response, and those of
        // IMAP4rev1 one in a message/global too.
        var isMessage = type.IsMimeType("message", "rfc822") || (isRevision2 && type.IsMimeType("message", "global"));
        if (isMessage)
        {
            WriteMessage((entity as MimeKit.MessagePart)?.Message);
        }

        if (isMessage || type.IsMimeType("text", "*"))
        {
            output.Say($" {tree.LinesOf(entity)}");
        }

        if (isExtended)
        {
            output.Say(" ");
            output.SayNullable(EnvelopeText.Encode(entity.Headers[HeaderId.ContentMd5]));
            WriteEnd(entity);
        }
    }

    /// <summary>Envelope and structure of an attached message.</summary>
    /// <param name="message">Null: it cannot be read, as one in base64, which RFC 2046 §5.2.1 forbids.</param>
    private void WriteMessage(MimeMessage? message)
    {
        output.Say(" ");
        EnvelopeText.Write(output, message ?? new MimeMessage((IEnumerable<Header>)[]));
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

    /// <summary>Disposition, language and location.</summary>
    private void WriteEnd(MimeEntity entity)
    {
        if (entity.ContentDisposition is { } disposition)
        {
            output.Say(" (");
            output.SayString(EnvelopeText.Encode(disposition.Disposition)!);
            output.Say(" ");
            Write(disposition.Parameters);
            output.Say(")");
        }
        else
        {
            output.Say(" NIL");
        }

        output.Say(" ");
        WriteLanguages(entity.Headers[HeaderId.ContentLanguage] ?? "");
        output.Say(" ");
        output.SayNullable(EnvelopeText.Encode(entity.Headers[HeaderId.ContentLocation]));
    }

    private void WriteLanguages(string field)
    {
        var tags = field.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        for (var i = 0; i < tags.Length; i++)
        {
            output.Say(i == 0 ? "(" : " ");
            output.SayString(EnvelopeText.Encode(tags[i])!);
        }

        output.Say(tags.Length == 0 ? "NIL" : ")");
    }

    private void Write(ParameterList parameters, bool lacksCharset = false)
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
            output.SayString(EnvelopeText.Encode(parameter.Name)!);
            output.Say(" ");
            output.SayString(EnvelopeText.Encode(parameter.Value) ?? "");
            before = " ";
        }

        output.Say(lacksCharset ? $" {DefaultCharset})" : ")");
    }
}
