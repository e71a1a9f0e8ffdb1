using System.Net.Mime;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Http.Metadata;

namespace MailCluster.Admin.Http.WriteBack;

/// <summary>The response of an <see cref="InnerRoute"/>.</summary>
internal sealed record InnerResponse(int Status, string? ContentType, byte[] Body) : IResult
{
    public bool IsSuccess => Status < StatusCodes.Status300MultipleChoices;

    public async Task ExecuteAsync(HttpContext httpContext)
    {
        httpContext.Response.StatusCode = Status;
        if (Body.Length > 0)
        {
            httpContext.Response.ContentType = ContentType;
            await httpContext.Response.Body.WriteAsync(Body, httpContext.RequestAborted);
        }
    }
}

/// <summary>A route's handler, which can also run in memory as part of another request.</summary>
internal sealed class InnerRoute(RouteEndpointBuilder endpoint)
{
    public RequestDelegate Handler { get; } = endpoint.RequestDelegate!;

    /// <summary>Null if the route takes no body.</summary>
    public Type? RequestType { get; } = endpoint.Metadata.OfType<IAcceptsMetadata>().FirstOrDefault()?.RequestType;

    /// <summary>Null if the route never answers 200.</summary>
    public Type? ResponseType { get; } = endpoint.Metadata.OfType<IProducesResponseTypeMetadata>()
        .FirstOrDefault(static response => response.StatusCode == StatusCodes.Status200OK)?.Type;

    /// <summary>The call has the caller and the path parameters of the outer request, but not its query.</summary>
    public async Task<InnerResponse> CallAsync(HttpContext outer, JsonObject? body)
    {
        using var request = new MemoryStream(Encoding.UTF8.GetBytes(body?.ToJsonString() ?? ""));
        using var response = new MemoryStream();
        var inner = new DefaultHttpContext
        {
            RequestServices = outer.RequestServices,
            RequestAborted = outer.RequestAborted,
        };
        inner.Features.Set<IHttpRequestBodyDetectionFeature>(new BodyDetection(body is not null));
        inner.Request.RouteValues = outer.Request.RouteValues;
        inner.Request.ContentType = MediaTypeNames.Application.Json;
        inner.Request.Body = request;
        inner.Response.Body = response;

        await Handler(inner);
        await inner.Response.CompleteAsync();
        return new(inner.Response.StatusCode, inner.Response.ContentType, response.ToArray());
    }

    private sealed record BodyDetection(bool CanHaveBody) : IHttpRequestBodyDetectionFeature;
}
