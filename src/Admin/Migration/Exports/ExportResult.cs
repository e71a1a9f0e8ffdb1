using System.Globalization;
using MailCluster.Actors.Storage;
using Microsoft.Net.Http.Headers;

namespace MailCluster.Admin.Migration.Exports;

/// <summary>Sends an export as a download, for the API and the console.</summary>
internal sealed partial class ExportResult(MailExport export) : IResult
{
    /// <summary>The stored size of the messages, from which a client can estimate its progress.</summary>
    public const string SizeHeader = "Mailcluster-Export-Octets";

    public async Task ExecuteAsync(HttpContext httpContext)
    {
        using var slot = export;
        var response = httpContext.Response;
        response.ContentType = MailExport.MediaType;
        response.Headers.ContentDisposition =
            new ContentDispositionHeaderValue("attachment") { FileName = export.FileName }.ToString();
        response.Headers.CacheControl = "no-store";
        response.Headers[SizeHeader] = export.Octets.ToString(CultureInfo.InvariantCulture);
        try
        {
            // The header goes out at once, because the first file may take long.
            await response.Body.FlushAsync(httpContext.RequestAborted);

            // The request's thread also serves the sockets of mail clients. The buffer joins tar's many small writes.
            var output = new BufferedStream(response.Body, 64 * 1024);
            await Task.Run(() => export.WriteAsync(output, httpContext.RequestAborted), httpContext.RequestAborted);
            await output.FlushAsync(httpContext.RequestAborted);
        }
        catch (Exception failure) when (failure is StoreUnavailableException or ExportGapException)
        {
            // Only a broken connection tells the client that the download is incomplete.
            Failed(
                httpContext.RequestServices.GetRequiredService<ILogger<ExportResult>>(), export.FileName,
                failure.Message);
            httpContext.Abort();
        }
    }

    [LoggerMessage(4301, LogLevel.Warning, "The export {File} is incomplete and must be repeated: {Reason}")]
    private static partial void Failed(ILogger log, string file, string reason);
}
