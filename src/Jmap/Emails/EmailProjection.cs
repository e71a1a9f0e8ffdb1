using System.Globalization;
using MailCluster.Jmap.Blobs;
using MailCluster.Jmap.Core;
using MailCluster.Messages;
using MailCluster.Messages.Stored;

namespace MailCluster.Jmap.Emails;

/// <summary>Builds the Email objects of one Email/get or Email/parse (RFC 8621 §4.1, §4.2).</summary>
internal sealed class EmailProjection
{
    public static readonly string[] ParseDefaults =
        [.. HeaderProperty.Named.Keys, "hasAttachment", "preview", "bodyValues", "textBody", "htmlBody", "attachments"];

    public static readonly string[] GetDefaults =
        ["id", "blobId", "threadId", "mailboxIds", "keywords", "size", "receivedAt", .. ParseDefaults];

    private const int PropertiesMax = 256;

    /// <summary>A property of an Email can always list this many parts.</summary>
    private const int UsualPartsMax = 50;

    /// <summary>
    /// The Emails of a call share this many further parts, which is enough for any single one. The rest is left out, so
    /// that a few messages with many parts cannot make a client's listing fail.
    /// </summary>
    private const int FurtherPartsMax = 5 * OutlineReader.PartsMax;

    /// <summary>The estimated memory of a property without its value.</summary>
    private const int PropertyOctets = 64;

    /// <summary>Searching this many bytes of a header counts as one of the response, which bounds the time.</summary>
    private const int SearchedPerOctet = 16;

    private static readonly string[] PartDefaults =
        ["partId", "blobId", "size", "name", "type", "charset", "disposition", "cid", "language", "location"];

    private readonly JmapRequest _request;
    private readonly (string Name, HeaderProperty? Header)[] _properties;
    private readonly (string Name, HeaderProperty? Header)[] _partProperties;
    private readonly (bool Text, bool Html, bool All) _values;
    private readonly long _valueOctetsMax;
    private readonly bool _needsPartHeaders;
    private long _octets;
    private int _partsOfProperty;
    private int _furtherParts;

    /// <summary>Reads the arguments that both methods have. The caller checks them.</summary>
    public EmailProjection(JmapCall call, string[] properties)
    {
        var arguments = call.Arguments;
        _request = call.Request;
        _properties = Read("properties", properties, HeaderProperty.OfEmail, GetDefaults, "bodyStructure");
        _partProperties = Read(
            "bodyProperties", arguments.Texts("bodyProperties") ?? PartDefaults, HeaderProperty.Parse, PartDefaults,
            "subParts");
        _values = (
            arguments.Flag("fetchTextBodyValues") ?? false, arguments.Flag("fetchHTMLBodyValues") ?? false,
            arguments.Flag("fetchAllBodyValues") ?? false);
        _valueOctetsMax = arguments.Number("maxBodyValueBytes") ?? 0;
        _needsPartHeaders = _partProperties.Any(static one => one.Header is not null || one.Name == "headers");
        Needs = _properties.Aggregate(ContentNeeds.None, (needs, one) => needs | NeedsOf(one.Name, one.Header));

        (string, HeaderProperty?)[] Read(
            string argument, string[] names, Func<string, HeaderProperty?> parse, string[] known, string further)
        {
            var read = names.Distinct().Take(PropertiesMax + 1)
                .Select(name => (name, header: parse(name) ?? HeaderProperty.ParseAsText(name))).ToArray();
            var unknown = Array.Find(read, one =>
                one.header is null && one.name != "headers" && one.name != further && !known.Contains(one.name)).name;
            if (unknown is not null || read.Length > PropertiesMax)
            {
                arguments.Refuse(argument, unknown is null ? $"can have at most {PropertiesMax} entries"
                    : $"contains '{unknown}', which is unknown or a form that the header field cannot have");
            }

            return read;
        }
    }

    public ContentNeeds Needs { get; }

    /// <summary>Once this is false, objects are incomplete, and <see cref="TryReserve"/> fails.</summary>
    public bool Fits => _octets <= _request.Room;

    public bool TryReserve() => _request.TryReserve(_octets);

    /// <param name="metadata">Returns the properties that do not come from the message.</param>
    public async ValueTask<JsonObject> BuildAsync(
        string blobId, EmailContent content, bool attachesPhotos, Func<string, JsonNode?> metadata)
    {
        var email = new JsonObject();
        var parts = Needs.HasFlag(ContentNeeds.Parts) ? new BodyParts(content.Outline!.Root, attachesPhotos) : null;
        foreach (var (name, header) in _properties)
        {
            _octets += PropertyOctets + name.Length;
            _partsOfProperty = 0;
            email[name] = header is not null || name == "headers" ? ReadHeader(content.Header!, header) : name switch
            {
                "blobId" => blobId,
                "preview" => Count(content.Outline!.Preview),
                "hasAttachment" => content.HasAttachment(attachesPhotos),
                "bodyStructure" => await BuildPartAsync(blobId, content, content.Outline!.Root),
                "textBody" => await BuildPartsAsync(blobId, content, parts!.Text),
                "htmlBody" => await BuildPartsAsync(blobId, content, parts!.Html),
                "attachments" => await BuildPartsAsync(blobId, content, parts!.Attachments),
                "bodyValues" => await ReadValuesAsync(content, parts),
                _ => Count(metadata(name)),
            };
        }

        return email;
    }

    private static string IdOf(OutlinePart part) => part.Number.ToString(CultureInfo.InvariantCulture);

    private static string? OrNull(string text) => text.Length > 0 ? text : null;

    private ContentNeeds NeedsOf(string name, HeaderProperty? header) => name switch
    {
        "headers" => ContentNeeds.AllFields,
        "preview" or "hasAttachment" => ContentNeeds.Summary,
        "bodyStructure" or "textBody" or "htmlBody" or "attachments" =>
            _needsPartHeaders ? ContentNeeds.PartTexts : ContentNeeds.Parts,
        "bodyValues" when _values != default => ContentNeeds.PartTexts,
        _ => header is null ? ContentNeeds.None
            : MessageHead.HasField(header.Field) ? ContentNeeds.CachedFields : ContentNeeds.AllFields,
    };

    private bool TryCountPart() => Fits && (++_partsOfProperty <= UsualPartsMax || ++_furtherParts <= FurtherPartsMax);

    private JsonNode? Count(JsonNode? value)
    {
        _octets += value.Weigh();
        return value;
    }

    private JsonNode? ReadHeader(HeaderReader header, HeaderProperty? property)
    {
        _octets += header.Length / SearchedPerOctet;
        return Fits ? Count(property is null ? header.ReadAll() : header.Read(property)) : null;
    }

    private async ValueTask<JsonArray> BuildPartsAsync(
        string blobId, EmailContent content, IEnumerable<OutlinePart> parts)
    {
        var list = new JsonArray();
        foreach (var part in parts.TakeWhile(_ => TryCountPart()))
        {
            list.Add((JsonNode)await BuildPartAsync(blobId, content, part));
        }

        return list;
    }

    private async ValueTask<JsonObject> BuildPartAsync(string blobId, EmailContent content, OutlinePart part)
    {
        var (json, isLeaf) = (new JsonObject(), part.Number > 0);
        var fields = !_needsPartHeaders ? null : new HeaderReader(
            await content.Text.ReadRangeAsync(part.Start, Math.Min(part.Text, part.Start + HeaderText.OctetsMax)),
            content.Outline!.Charset);
        _octets += PropertyOctets;
        foreach (var (name, header) in _partProperties)
        {
            _octets += PropertyOctets + name.Length;
            json[name] = header is not null || name == "headers" ? ReadHeader(fields!, header) : Count(name switch
            {
                "partId" when isLeaf => IdOf(part),
                "blobId" when isLeaf => BlobIds.OfPart(blobId, part.Number),
                "size" => part.Size,
                "name" => OrNull(part.Name),
                "type" => part.Type,
                "charset" => OrNull(part.Charset),
                "disposition" => OrNull(part.Disposition),
                "cid" => OrNull(part.Cid),
                "language" => OrNull(part.Language)
                    ?.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries).ToJson(),
                "location" => OrNull(part.Location),
                _ => null,
            });
        }

        // The default of bodyProperties lacks subParts, but bodyStructure is defined as the full tree.
        if (!isLeaf)
        {
            json["subParts"] = await BuildPartsAsync(blobId, content, part.Parts);
        }

        return json;
    }

    private async ValueTask<JsonObject> ReadValuesAsync(EmailContent content, BodyParts? parts)
    {
        var values = new JsonObject();
        var wanted = _values.All ? BodyParts.Leaves(content.Outline!.Root)
            : (_values.Text ? parts!.Text : []).UnionBy(_values.Html ? parts!.Html : [], static part => part.Number);
        foreach (var part in wanted.Where(BodyValue.IsText).TakeWhile(_ => TryCountPart()))
        {
            // The text is in memory twice: as a string, and in the response.
            var value = await BodyValue.ReadAsync(content, part, _valueOctetsMax);
            values[IdOf(part)] = Count(value.ToJson());
            _octets += value.Value.Length;
        }

        return values;
    }
}
