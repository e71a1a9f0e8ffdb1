using System.Text;
using System.Text.Json.Nodes;
using MailCluster.Admin.Operations;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Http.Json;
using Microsoft.Extensions.Options;

namespace MailCluster.Admin.Http.WriteBack;

/// <summary>
/// Serves a PUT route that has a <see cref="WriteBackRule"/>. An ordinary request goes to the route's handler. A body
/// in the form of the GET response is compared with the resource, and only the differences are applied. So a value
/// that is inherited, or that another party has set, does not become the caller's own. The resource's ordinary routes
/// make the changes, with their checks and audit entries.
/// </summary>
internal sealed class WriteBackHandler(WriteBackRule rule, string pattern, RouteTable routes)
{
    /// <summary>A route without a request type acts on a body that it cannot read, so a long report must fit.</summary>
    private const long ReportBytesMax = 4 * 1024 * 1024;

    private InnerRoute Get => routes[HttpMethods.Get, pattern];

    private InnerRoute Put => routes[HttpMethods.Put, pattern];

    public async Task InvokeAsync(HttpContext context)
    {
        var ignoresBody = Put.RequestType is null;
        if (ignoresBody && context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } limit)
        {
            limit.MaxRequestBodySize = ReportBytesMax;
        }

        using var body = new MemoryStream();
        try
        {
            await context.Request.Body.CopyToAsync(body, context.RequestAborted);
        }
        catch (BadHttpRequestException large)
            when (ignoresBody && large.StatusCode == StatusCodes.Status413PayloadTooLarge)
        {
            await Put.Handler(context);
            return;
        }
        catch (IOException broken)
        {
            // The body is too large, or the client has gone. ASP.NET Core answers in the same way.
            context.Response.StatusCode =
                (broken as BadHttpRequestException)?.StatusCode ?? StatusCodes.Status400BadRequest;
            return;
        }

        if (await TryWriteBackAsync(context, body.ToArray()) is { } result)
        {
            await result.ExecuteAsync(context);
            return;
        }

        body.Position = 0;
        context.Request.Body = body;
        await Put.Handler(context);
    }

    /// <summary>Returns null for an ordinary request.</summary>
    private async Task<IResult?> TryWriteBackAsync(HttpContext context, byte[] body)
    {
        var json = context.RequestServices.GetRequiredService<IOptions<JsonOptions>>().Value.SerializerOptions;
        var shape = new ResourceShape(rule, json, Get.ResponseType!, Put.RequestType);
        if (Parse(context.Request, body) is not { } sent || !shape.IsResponse(sent))
        {
            return null;
        }

        var caller = context.RequestServices.GetRequiredService<Caller>();
        if (caller.Require(rule.Permission) is { } denied)
        {
            return denied.ToProblem();
        }

        if (rule.CheckQuery?.Invoke(context.Request.Query) is { } contradiction)
        {
            return contradiction.ToProblem();
        }

        var read = await Get.CallAsync(context, null);
        if (!read.IsSuccess)
        {
            return rule.IgnoresEdits ? null : read;
        }

        var current = JsonValues.ParseObject(read.Body)!;
        if (rule.IgnoresEdits)
        {
            return JsonValues.AreSame(current, sent) ? TypedResults.NoContent() : null;
        }

        if (rule.Marker is { } marker && !JsonNode.DeepEquals(current[marker], sent[marker]))
        {
            sent.Remove(marker);
            return await Put.CallAsync(context, sent);
        }

        var call = new ResourceEdit(rule, shape, current, sent, caller).Translate();
        if (call.IsRefused)
        {
            return call.Refusal.ToProblem();
        }

        return await RunAsync(context, call.Value, read);
    }

    private JsonObject? Parse(HttpRequest request, byte[] body)
    {
        if (!request.HasJsonContentType())
        {
            // A route without a body accepts any type, such as curl's default.
            return Put.RequestType is null ? JsonValues.ParseObject(body) : null;
        }

        var charset = request.GetTypedHeaders().ContentType?.Encoding ?? Encoding.UTF8;
        var isUtf8 = charset.CodePage == Encoding.UTF8.CodePage;
        return JsonValues.ParseObject(isUtf8 ? body : Encoding.Convert(charset, Encoding.UTF8, body));
    }

    /// <param name="read">The resource before the call.</param>
    private async Task<IResult> RunAsync(HttpContext context, RouteCall call, InnerResponse read)
    {
        var answersWithResource = Put.ResponseType == Get.ResponseType;
        if (call == RouteCall.Get)
        {
            return answersWithResource ? read : TypedResults.NoContent();
        }

        var route = routes[call.Method, call.Pattern?.Invoke(pattern) ?? pattern];
        var response = await route.CallAsync(context, call.Body);
        if (response.IsSuccess && call.Next is { } next)
        {
            return await RunAsync(context, next, read);
        }

        if (!response.IsSuccess || call.Method == HttpMethods.Put)
        {
            return response;
        }

        if (answersWithResource)
        {
            return await Get.CallAsync(context, null);
        }

        return TypedResults.NoContent();
    }
}
