using System.Globalization;
using System.Text;

namespace MailCluster.Integration.Support;

/// <summary>A message that is built from known parts.</summary>
/// <param name="Octets">The message as it is sent.</param>
/// <param name="Structure">The part types. A multipart's children follow its type in parentheses.</param>
/// <param name="Sections">The exact contents of some sections.</param>
/// <param name="IsBinary">True if the message can be sent only by BDAT (RFC 3030).</param>
internal sealed record ImapSample(
    string Kind, byte[] Octets, string Structure, IReadOnlyDictionary<string, string> Sections, bool IsBinary = false)
{
    private const string Head = "From: sender@elsewhere.test\r\nSubject: a sample\r\nMIME-Version: 1.0\r\n";

    public static IReadOnlyList<ImapSample> All { get; } =
    [
        Calendar(), ContactCard(), Macintosh(), WebPage(), Signed(), Forwarded(), EightBit(), WithNul(),
        WithLineFeeds(), Wide(10_000), Deep(200),
    ];

    /// <summary>The expected result of BODY[]. Binary parts are returned in base64 (RFC 3516 §6).</summary>
    public string Fetched { get; private init; } = Encoding.Latin1.GetString(Octets);

    public override string ToString() => Kind;

    /// <summary>An invitation, both as displayable text and as a file (RFC 6047 §2.4).</summary>
    private static ImapSample Calendar()
    {
        const string Event =
            "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nMETHOD:REQUEST\r\nBEGIN:VEVENT\r\nUID:1@elsewhere.test\r\n"
            + "DTSTART:20260401T100000Z\r\nSUMMARY:A folded line with a blank at its end \r\n \tand goes on\r\n"
            + "END:VEVENT\r\nEND:VCALENDAR\r\n";
        Part text = Part.Of("text/plain", "Come at ten.\r\n");
        Part calendar = Part.Of("text/calendar; method=REQUEST; charset=utf-8", Event);
        Part file = Part.Of("application/ics; name=invite.ics\r\nContent-Disposition: attachment", Base64(Event));
        return Of("iCalendar", Part.Multi("mixed", Part.Multi("alternative", text, calendar), file));
    }

    private static ImapSample ContactCard() => Of("vCard", Part.Multi(
        "mixed",
        Part.Of("text/plain", "My card.\r\n"),
        Part.Of("text/vcard; charset=utf-8", "BEGIN:VCARD\r\nVERSION:4.0\r\nFN:Jörg\r\nNOTE:a\\nb\r\nEND:VCARD\r\n"),
        Part.Of("text/x-vcard", "BEGIN:VCARD\r\nVERSION:2.1\r\nN;QUOTED-PRINTABLE:=4A=\r\n=F6rg\r\nEND:VCARD\r\n")));

    /// <summary>A Macintosh file with two forks (RFC 1740).</summary>
    private static ImapSample Macintosh() => Of("MacMIME", Part.Multi(
        "mixed",
        Part.Of("text/plain", "A picture.\r\n"),
        Part.Multi(
            "appledouble",
            Part.Of("application/applefile; name=\"%picture\"", Base64("\0\u0005\u0016\u0007 resource fork")),
            Part.Of("image/jpeg; name=picture", Base64("\u00FF\u00D8\u00FF data fork"))),
        Part.Of("application/mac-binhex40", "(This file must be converted with BinHex 4.0)\r\n\r\n:\"abc:\r\n")));

    /// <summary>A web page with its embedded resources (RFC 2557).</summary>
    private static ImapSample WebPage() => Of("MHTML", Part.Multi(
        "related; type=\"text/html\"",
        Part.Of("text/html\r\nContent-Location: http://elsewhere.test/", "<img src=\"a.gif\"><img src=\"cid:b\">\r\n"),
        Part.Of("image/gif\r\nContent-Location: http://elsewhere.test/a.gif", Base64("GIF89a one")),
        Part.Of("image/gif\r\nContent-ID: <b>", Base64("GIF89a two"))));

    /// <summary>The signature covers every byte of the first part, including its header (RFC 8551 §3.5).</summary>
    private static ImapSample Signed() => Of("S/MIME", Part.Multi(
        "signed; protocol=\"application/pkcs7-signature\";\r\n\tmicalg=sha-256",
        Part.Of("text/plain;   charset=us-ascii (odd   comment)", "blanks at the end  \t\r\n-- \r\n\r\n\r\n"),
        Part.Of("application/pkcs7-signature; name=smime.p7s", Base64("a signature"))));

    private static ImapSample Forwarded()
    {
        string inner = Head + Part.Multi(
            "mixed", Part.Of("text/plain", "inner text\r\n"), Part.Of("text/csv", "a;b\r\n")).Text("inner");
        ImapSample whole = Of("forwarded", Part.Multi(
            "mixed", Part.Of("text/plain", "See below.\r\n"), Part.Of("message/rfc822", inner)));
        return whole with
        {
            Structure = "multipart/mixed(text/plain,message/rfc822(multipart/mixed(text/plain,text/csv)))",
            Sections = new Dictionary<string, string>(whole.Sections)
            {
                ["2.1"] = "inner text\r\n",
                ["2.2"] = "a;b\r\n",
                ["2.HEADER"] = inner[..(inner.IndexOf("\r\n\r\n", StringComparison.Ordinal) + 4)],
                ["2.TEXT"] = inner[(inner.IndexOf("\r\n\r\n", StringComparison.Ordinal) + 4)..],
            },
        };
    }

    /// <summary>A message in raw ISO 8859-1, as written by clients that do not support encoded words.</summary>
    private static ImapSample EightBit()
    {
        const string Text = "Grüße aus Köln\r\n";
        return new(
            "8-bit header", Encoding.Latin1.GetBytes(
                "From: Jörg <j@elsewhere.test>\r\nSubject: Grüße\r\nX-Ort: Köln\r\n\r\n" + Text),
            "text/plain", new Dictionary<string, string> { ["1"] = Text, ["TEXT"] = Text });
    }

    private static ImapSample WithNul()
    {
        const string Fields = Head + "Content-Type: application/octet-stream\r\nContent-Transfer-Encoding: ";
        byte[] content = [.. "one\0two\nthree\rfour"u8];

        // The stored message has no final line ending, so one is added, as in POP3.
        string encoded = Convert.ToBase64String(content) + "\r\n\r\n";
        return new(
            "NUL", [.. Encoding.Latin1.GetBytes(Fields + "binary\r\n\r\n"), .. content], "application/octet-stream",
            new Dictionary<string, string> { ["1"] = encoded }, IsBinary: true)
        {
            Fetched = $"{Fields}base64\r\n\r\n{encoded}",
        };
    }

    private static ImapSample WithLineFeeds()
    {
        const string Text = "one\ntwo\r\nthree\n\nfour\r\n";
        return new(
            "bare LF", Encoding.Latin1.GetBytes(Head + "Content-Type: text/plain\r\n\r\n" + Text), "text/plain",
            new Dictionary<string, string> { ["1"] = Text }, IsBinary: true);
    }

    private static ImapSample Wide(int parts)
    {
        string[] texts =
            [.. Enumerable.Range(1, parts).Select(part => string.Create(CultureInfo.InvariantCulture, $"{part}\r\n"))];
        ImapSample all = Of($"{parts} parts", Part.Multi(
            "mixed", [.. texts.Select(text => Part.Of("text/plain", text))]));
        return all with { Sections = all.Sections.Where(each => each.Key is "1" or "4711" or "10000").ToDictionary() };
    }

    /// <summary>Deeply nested multiparts. The innermost content is visible only in the whole message.</summary>
    private static ImapSample Deep(int levels)
    {
        Part part = Part.Of("text/plain", "innermost\r\n");
        for (int level = 0; level < levels; level++)
        {
            part = Part.Multi("mixed", Part.Of("text/plain", $"level {levels - level}\r\n"), part);
        }

        ImapSample all = Of($"{levels} levels", part);
        return all with
        {
            Structure = "",
            Sections = all.Sections.Where(each => each.Key is "1" or "2.1" or "2.2.2.2.2.2.2.2.1").ToDictionary(),
        };
    }

    private static ImapSample Of(string kind, Part part)
    {
        Dictionary<string, string> sections = [];
        part.Collect("", sections);
        return new(kind, Encoding.Latin1.GetBytes(Head + part.Text("b")), part.Structure, sections);
    }

    private static string Base64(string octets) =>
        Convert.ToBase64String(Encoding.Latin1.GetBytes(octets), Base64FormattingOptions.InsertLineBreaks) + "\r\n";

    /// <param name="Type">The Content-Type value, optionally followed by more header fields.</param>
    /// <param name="Body">The content of a leaf part.</param>
    private sealed record Part(string Type, string Body, Part[] Parts)
    {
        public string Structure
        {
            get
            {
                string type = Type.Split(';', '\r')[0];
                return Parts.Length == 0 ? type : $"{type}({string.Join(',', Parts.Select(part => part.Structure))})";
            }
        }

        public static Part Of(string type, string body) => new(type, body, []);

        public static Part Multi(string type, params Part[] parts) => new("multipart/" + type, "", parts);

        /// <summary>Returns the header and body. Nested parts get longer boundaries.</summary>
        public string Text(string boundary)
        {
            StringBuilder text = new();
            Write(text, boundary, 0);
            return text.ToString();
        }

        public void Collect(string place, Dictionary<string, string> sections)
        {
            for (int part = 0; part < Parts.Length; part++)
            {
                string number = string.Create(CultureInfo.InvariantCulture, $"{place}{part + 1}");
                if (Parts[part].Parts.Length == 0)
                {
                    sections[number] = Parts[part].Body;
                    sections[number + ".MIME"] = $"Content-Type: {Parts[part].Type}\r\n\r\n";
                }

                Parts[part].Collect(number + ".", sections);
            }
        }

        private void Write(StringBuilder text, string name, int level)
        {
            if (Parts.Length == 0)
            {
                text.Append("Content-Type: ").Append(Type).Append("\r\n\r\n").Append(Body);
                return;
            }

            string boundary = string.Create(CultureInfo.InvariantCulture, $"{name}-{level}-");
            text.Append("Content-Type: ").Append(Type).Append("; boundary=\"").Append(boundary).Append("\"\r\n\r\n");
            foreach (Part part in Parts)
            {
                text.Append("--").Append(boundary).Append("\r\n");
                part.Write(text, name, level + 1);
                // This CRLF belongs to the boundary (RFC 2046 §5.1.1).
                text.Append("\r\n");
            }

            text.Append("--").Append(boundary).Append("--\r\n");
        }
    }
}
