using MailCluster.Admin.Operations;
using Microsoft.AspNetCore.Http.Features;

namespace MailCluster.Web.Hosting;

/// <summary>Reads the small forms that webmail's server posts. They have no session and no antiforgery token.</summary>
internal static class ApiForm
{
    public static readonly Refusal Outage =
        new(RefusalKind.Unavailable, "The database is unavailable", "Try again in a moment.");

    private const int RequestBytesMax = 16 * 1024;

    /// <summary>Sets the visit's form. Returns false if it is malformed, or lacks one of the fields.</summary>
    public static async Task<bool> TryReadAsync(Visit visit, params string[] fields)
    {
        var request = visit.Http.Request;
        if (!HttpMethods.IsPost(request.Method) || request.ContentType?.StartsWith(
            "application/x-www-form-urlencoded", StringComparison.OrdinalIgnoreCase) != true)
        {
            return false;
        }

        if (visit.Http.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } size)
        {
            size.MaxRequestBodySize = RequestBytesMax;
        }

        try
        {
            visit.Form = await request.ReadFormAsync(visit.Http.RequestAborted);
        }
        catch (Exception exception) when (exception is InvalidDataException or BadHttpRequestException
            or NotSupportedException)
        {
            return false;
        }

        return Array.TrueForAll(fields, name => visit.Field(name) is { Length: > 0 } text && !text.Contains('\0'));
    }
}
