using System.Text;
using System.Text.RegularExpressions;
using MailCluster.Jmap.Blobs;
using MailCluster.Jmap.Core;
using MailCluster.Messages;
using MimeKit;

namespace MailCluster.Jmap.Emails;

/// <summary>Checks an Email object by RFC 8621 §4.6, and turns it into a tree of parts.</summary>
/// <param name="email">Collects the problems. One inside a part is reported for the property that contains it.</param>
internal sealed partial class DraftReader(JsonFields email)
{
    /// <summary>These keep the message within what <see cref="MimeTree"/> parses.</summary>
    private const int PartsMax = 1000;
    private const int AllHeadersOctetsMax = 2 << 20;
    private const int ParameterLengthMax = 900;

    private readonly Dictionary<string, string> _values = [];
    private int _parts;
    private long _headerOctets;
    private long _textLength;

    /// <summary>Has an id once for each use.</summary>
    public List<string> BlobIds { get; } = [];

    public bool IsTooLarge =>
        _parts > PartsMax || _headerOctets > AllHeadersOctetsMax || _textLength > 2 * CoreFeature.MaxSizeRequest;

    /// <summary>Returns the outermost part, which also has the fields of the message.</summary>
    public DraftPart Read()
    {
        foreach (var (id, value) in email.ObjectsById("bodyValues"))
        {
            var fields = new JsonFields(value);
            _values[id] = fields.RequiredText("value");
            RefuseIf(fields.Flag("isTruncated") == true, fields, "isTruncated", "must be false");
            RefuseIf(fields.Flag("isEncodingProblem") == true, fields, "isEncodingProblem", "must be false");

            // Twake Mail puts the languages of its user here.
            fields.Ignore(static name => HeaderProperty.Parse(name) is not null);
            Report(fields, "bodyValues");
        }

        var root = email.Map("bodyStructure") is { } tree ? ReadPart(tree, "bodyStructure") : null;
        foreach (var name in (string[])["textBody", "htmlBody", "attachments"])
        {
            var isGiven = email.Node(name) is not (null or JsonArray { Count: 0 });
            RefuseIf(root is not null && isGiven, email, name, "cannot accompany bodyStructure");
        }

        // Twake Mail sets this to ask for a read receipt. Only the receiving server may write the field.
        email.Ignore(static name => name == "header:Return-Path:asText");
        root ??= ReadLists();
        root.Fields = new([.. ReadHeader(email, root), .. root.Fields], StringComparer.OrdinalIgnoreCase);
        return root;
    }

    private static void RefuseIf(bool isInvalid, JsonFields fields, string name, string problem)
    {
        if (isInvalid)
        {
            fields.Refuse(name, problem);
        }
    }

    /// <summary>Treats an empty text as missing, because browsers give that as the type of an unknown file.</summary>
    private static string? ReadParameter(JsonFields fields, string name, bool isToken = false)
    {
        var text = fields.Text(name) ?? "";
        var isValid = text.Length <= ParameterLengthMax
            && (isToken ? Token().IsMatch(text) : !text.AsSpan().ContainsAny('\r', '\n', '\0'));
        RefuseIf(!isValid, fields, name, "is too long, or has a character that is not allowed");
        return isValid && text.Length > 0 ? text : null;
    }

    private static ContentType ReadType(JsonFields fields, OrderedDictionary<string, string> header, string fallback)
    {
        var (text, charset) = (ReadParameter(fields, "type"), ReadParameter(fields, "charset"));
        if (header.Remove("Content-Type", out var written))
        {
            RefuseIf((text ?? charset) is not null, fields, "header:Content-Type", "cannot accompany type or charset");
            text = written[(written.IndexOf(':') + 1)..].Trim();
        }

        if (text?.Length > 4 * ParameterLengthMax || !ContentType.TryParse(text ?? fallback, out var type))
        {
            fields.Refuse("type", "must be a media type");
            return ContentType.Parse(fallback);
        }

        type.Charset = charset ?? type.Charset;
        return type;
    }

    /// <summary>Adds the fields for name, disposition, cid, language and location.</summary>
    /// <returns>Whether an HTML body may embed the part.</returns>
    private static bool Describe(
        JsonFields fields, OrderedDictionary<string, string> header, ContentType type, bool isAttachment)
    {
        var (name, cid) = (ReadParameter(fields, "name"), ReadParameter(fields, "cid"));
        var disposition = ReadParameter(fields, "disposition", isToken: true)
            ?? (!isAttachment || header.ContainsKey("Content-Disposition") ? null
                : cid is not null && type.IsMimeType("image", "*") ? "inline" : "attachment");

        // Mail programs decode encoded words in a file name, so a name that looks like one must be encoded.
        name = name?.Contains("=?", StringComparison.Ordinal) == true ? HeaderWriter.Encode(name, false) : name;
        type.Name = name ?? type.Name;
        if (disposition is not null)
        {
            var written = new ContentDisposition(disposition) { FileName = name }
                .ToString(DraftPart.FormatFor(name), Encoding.UTF8, encode: true);
            Add("disposition", "Content-Disposition", written.Split(':', 2)[1].Trim().ReplaceLineEndings("\r\n"));
        }

        if (cid is not null)
        {
            Add("cid", "Content-ID", HeaderWriter.Bracket(cid));
        }

        if (fields.Texts("language") is [_, ..] tags)
        {
            Add("language", "Content-Language", tags.All(Token().IsMatch) ? string.Join(", ", tags) : null);
        }

        if (ReadParameter(fields, "location") is { } location)
        {
            Add("location", "Content-Location", EncodedWords.Encode(location));
        }

        return cid is not null && "inline".Equals(disposition, StringComparison.OrdinalIgnoreCase);

        void Add(string property, string field, string? value) => RefuseIf(
            value is null || HeaderWriter.Write(field, HeaderForm.Raw, " " + value) is not { } line
                || !header.TryAdd(field, line),
            fields, property, $"is invalid, or accompanies header:{field}");
    }

    [GeneratedRegex(@"^[A-Za-z0-9_+-]*\z")]
    private static partial Regex Token();

    private void Report(JsonFields inner, string property)
    {
        if (inner.CheckProperties() is { } error)
        {
            email.Refuse(property, $"is invalid: {error.Description![..^1]}");
        }
    }

    private DraftPart ReadLists()
    {
        var (text, html) = (ReadBody("textBody", "text/plain"), ReadBody("htmlBody", "text/html"));
        var files = ReadParts(email.Objects("attachments") ?? [], "attachments")
            .ToLookup(part => part.IsEmbedded && html is not null);
        var body = DraftPart.Combine("alternative", text, DraftPart.Combine("related", [html, .. files[true]]));
        return body is null && files.Count > 0 ? new(new("multipart", "mixed")) { Children = [.. files[false]] }
            : DraftPart.Combine("mixed", [body, .. files[false]]) ?? new(new("text", "plain")) { Text = "" };

        DraftPart? ReadBody(string property, string type)
        {
            var parts = email.Objects(property);
            RefuseIf(parts is { Length: > 1 }, email, property, "must have exactly one part");
            return parts is [var only] ? ReadPart(only, property, type) : null;
        }
    }

    private DraftPart[] ReadParts(JsonObject[] parts, string property) =>
        [.. parts.TakeWhile(_ => !IsTooLarge).Select(part => ReadPart(part, property))];

    private DraftPart ReadPart(JsonObject json, string property, string? requiredType = null)
    {
        _parts++;
        var fields = new JsonFields(json);
        var (partId, blobId, header) = (fields.Text("partId"), fields.Text("blobId"), ReadHeader(fields, null));

        // Clients repeat a part as Email/get has described it, with its partId in the old message.
        partId = blobId is not null && !_values.ContainsKey(partId ?? "") ? null : partId;
        var children = fields.Objects("subParts") is [_, ..] subParts ? ReadParts(subParts, property) : null;
        var type = ReadType(fields, header, requiredType
            ?? (children is not null ? "multipart/mixed"
                : partId is not null ? "text/plain" : BlobFeature.UnknownType));
        var text = partId is null ? null : _values.GetValueOrDefault(partId);
        RefuseIf(
            new object?[] { partId, blobId, children }.Count(static content => content is not null) != 1, fields,
            "partId", "or 'blobId' or 'subParts' is required, but only one of them");
        RefuseIf(
            requiredType?.Equals(type.MimeType, StringComparison.OrdinalIgnoreCase) == false, fields, "type",
            $"must be {requiredType}");
        RefuseIf(
            type.IsMimeType("multipart", "*") == (children is null), fields, "subParts",
            "is required for a multipart, and not allowed for other types");
        _ = fields.Number("size");
        if (partId is not null)
        {
            RefuseIf(text is null, fields, "partId", "is missing in bodyValues");
            type.Charset = type.IsMimeType("text", "*") ? "utf-8" : null;
        }

        var isEmbedded = Describe(fields, header, type, isAttachment: property == "attachments" && children is null);
        Report(fields, property);
        BlobIds.AddRange(blobId is null ? [] : [blobId]);
        _textLength += text?.Length ?? 0;
        _headerOctets +=
            type.ToString(Encoding.UTF8, encode: true).Length + header.Values.Sum(static one => one.Length);
        return new(type)
        {
            Fields = header, Children = children, Text = text, BlobId = blobId, IsEmbedded = isEmbedded,
            Source = (property, json),
        };
    }

    /// <param name="root">The outermost part if the fields are those of the Email, and null for a part.</param>
    private OrderedDictionary<string, string> ReadHeader(JsonFields fields, DraftPart? root)
    {
        var header = new OrderedDictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        var properties = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        var room = HeaderText.OctetsMax - (root?.Fields.Values.Sum(static one => one.Length) ?? 0);
        foreach (var (name, value) in fields.Source.TakeWhile(_ => room >= 0))
        {
            if ((root is null ? HeaderProperty.Parse(name) : HeaderProperty.OfEmail(name))
                is not var (field, form, isAll) || fields.Node(name) is null)
            {
                continue;
            }

            var isForbidden = root is null
                ? field.Equals("Content-Transfer-Encoding", StringComparison.OrdinalIgnoreCase)
                : field.StartsWith("Content-", StringComparison.OrdinalIgnoreCase);
            RefuseIf(isForbidden, fields, name, root is null ? "is chosen by the server" : "belongs into a body part");
            if (!properties.TryAdd(field, name) || root?.Fields.ContainsKey(field) == true)
            {
                fields.Refuse(name, "sets a header field that is set twice");
                fields.Refuse(properties[field], "sets a header field that is set twice");
            }
            else if (value.Weigh() + ((long)field.Length * (value as JsonArray)?.Count ?? 0) > AllHeadersOctetsMax)
            {
                room = -1;
            }
            else
            {
                var lines = (isAll ? (value as JsonArray)?.ToArray() ?? [null] : [value])
                    .Select(one => HeaderWriter.Write(field, form, one)).ToList();
                RefuseIf(lines.Contains(null), fields, name, "has a value that is invalid for a header field");

                // An empty list gives no field, as most fields need at least one item.
                var hasNoId = form == HeaderForm.MessageIds && !string.Concat(lines).Contains('<');
                if (!lines.Contains(null) && value is not JsonArray { Count: 0 } && !hasNoId)
                {
                    room -= Encoding.UTF8.GetByteCount(header[field] = string.Concat(lines));
                }
            }
        }

        _headerOctets += room < 0 ? AllHeadersOctetsMax + 1 : 0;
        return header;
    }
}
