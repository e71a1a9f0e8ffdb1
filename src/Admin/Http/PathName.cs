using Microsoft.AspNetCore.Http.Features;

namespace MailCluster.Frontend.Admin;

/// <summary>A name at the end of a path, of whatever characters.</summary>
internal static class PathName
{
    /// <summary>Routing leaves %2F as it is, so that a slash in a name could not be told from those three.</summary>
    public static string Of(HttpRequest request)
    {
        var target = request.HttpContext.Features.Get<IHttpRequestFeature>()?.RawTarget ?? request.Path.Value ?? "";
        var path = target.Split('?')[0];
        return Uri.UnescapeDataString(path[(path.LastIndexOf('/') + 1)..]);
    }
}
