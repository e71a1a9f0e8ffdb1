using System.Buffers;
using MailCluster.Dav.Xml;

namespace MailCluster.Dav.Http;

internal static class RequestBody
{
    /// <summary>A multiget of 100,000 items has about 12 MB.</summary>
    private const int ReportBytesMax = 16 << 20;

    /// <summary>Twice the properties that a collection can store.</summary>
    private const int XmlBytesMax = 128 << 10;

    /// <summary>Returns null if the body is larger than the limit.</summary>
    public static async ValueTask<byte[]?> ReadAsync(HttpContext http, int bytesMax)
    {
        if (http.Request.ContentLength > bytesMax)
        {
            return null;
        }

        var reader = http.Request.BodyReader;
        ArrayBufferWriter<byte>? earlier = null;
        while (true)
        {
            var result = await reader.ReadAsync(http.RequestAborted);
            var part = result.Buffer;
            try
            {
                if (part.Length + (earlier?.WrittenCount ?? 0) > bytesMax)
                {
                    return null;
                }

                if (earlier is null && result.IsCompleted)
                {
                    return part.ToArray();
                }

                earlier ??= new();
                part.CopyTo(earlier.GetSpan((int)part.Length));
                earlier.Advance((int)part.Length);
                if (result.IsCompleted)
                {
                    return earlier.WrittenSpan.ToArray();
                }
            }
            finally
            {
                reader.AdvanceTo(part.End);
            }
        }
    }

    /// <summary>Returns neither an element nor an error for an empty body.</summary>
    public static async ValueTask<(Element? Root, DavError? Error)> ReadXmlAsync(HttpContext http)
    {
        var bytesMax = http.Request.Method == "REPORT" ? ReportBytesMax : XmlBytesMax;
        return await ReadAsync(http, bytesMax) switch
        {
            null => (null, new(StatusCodes.Status413PayloadTooLarge, $"The XML may have at most {bytesMax} bytes.")),
            [] => (null, null),
            var body => ElementReader.Read(body, out var problem) is { } root
                ? (root, null) : (null, DavError.BadRequest(problem)),
        };
    }

    /// <summary>Returns the media type in lower case and without parameters, or null if there is none.</summary>
    public static string? MediaType(HttpContext http) =>
        http.Request.ContentType?.Split(';')[0].Trim().ToLowerInvariant();
}
