using MailCluster.Web.Components;
using Microsoft.AspNetCore.Http.Features;

namespace MailCluster.Web.Hosting;

/// <summary>Reads a posted form within its size limit, and checks its antiforgery token.</summary>
internal static class FormReader
{
    /// <summary>The largest file. A list of 20,000 users with long password hashes takes half of it.</summary>
    public const int FileBytesMax = 8 * 1024 * 1024;

    private const int FormBytesMax = 256 * 1024;

    /// <summary>Leaves room for a file that is sent back in a hidden field, encoded in Base64.</summary>
    private const int FileFormBytesMax = FileBytesMax / 2 * 3;

    /// <summary>
    /// A browser shows the response only after it has sent the whole request. Up to this size, a refused upload is
    /// therefore read and discarded.
    /// </summary>
    private const int DiscardedBytesMax = 256 * 1024 * 1024;

    public static Problem FileTooLarge { get; } = Problem.TooLarge($"a file of {Format.Size(FileBytesMax)}");

    /// <returns>Null if the form may be passed to the page.</returns>
    public static async Task<Problem?> ReadAsync(Visit visit, bool hasFile)
    {
        var request = visit.Http.Request;
        var (limit, tooLarge) = hasFile
            ? (FileFormBytesMax, FileTooLarge) : (FormBytesMax, Problem.TooLarge(Format.Size(FormBytesMax)));
        if (request.ContentLength > limit)
        {
            await DiscardAsync(visit.Http, hasFile ? DiscardedBytesMax : 0);
            return tooLarge;
        }

        if (!request.HasFormContentType)
        {
            return Problem.Forged;
        }

        try
        {
            SetLimit(visit.Http, limit);

            // A file may contain passwords, so it is never buffered on disk.
            visit.Form = await request.ReadFormAsync(
                new FormOptions { MemoryBufferThreshold = limit, ValueLengthLimit = limit }, visit.Http.RequestAborted);
        }
        catch (Exception exception) when (exception is IOException or InvalidDataException or NotSupportedException)
        {
            return exception is BadHttpRequestException { StatusCode: StatusCodes.Status413PayloadTooLarge }
                ? tooLarge : Problem.Unreadable;
        }

        return !await visit.Antiforgery!.IsRequestValidAsync(visit.Http) ? Problem.Forged
            : visit.Form.Files.Any(static file => file.Length > FileBytesMax) ? tooLarge
            : HasNul(visit.Form) ? Problem.Unreadable
            : null;
    }

    /// <summary>No stored text contains NUL, and PostgreSQL rejects it.</summary>
    public static bool HasNul(IEnumerable<KeyValuePair<string, Microsoft.Extensions.Primitives.StringValues>> fields) =>
        fields.Any(static field => field.Value.ToString().Contains('\0', StringComparison.Ordinal));

    private static void SetLimit(HttpContext http, long bytes)
    {
        if (http.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } limit)
        {
            limit.MaxRequestBodySize = bytes;
        }
    }

    private static async Task DiscardAsync(HttpContext http, long bytesMax)
    {
        if (http.Request.ContentLength <= bytesMax)
        {
            SetLimit(http, bytesMax);
            await http.Request.Body.CopyToAsync(Stream.Null, http.RequestAborted);
        }
    }
}
