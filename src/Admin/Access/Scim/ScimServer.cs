using System.Globalization;
using System.Text.Json.Nodes;
using MailCluster.Actors;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Scim;
using MailCluster.Shared.Tokens;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Access.SingleSignOn;
using Microsoft.AspNetCore.Diagnostics;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using BadHttpRequestException = Microsoft.AspNetCore.Http.BadHttpRequestException;

namespace MailCluster.Admin.Access.Scim;

/// <summary>Serves SCIM 2.0 (RFC 7644) on the web listeners. An API token names the tenant.</summary>
internal sealed class ScimServer(BearerTokens tokens, CallerDirectory lookup, ScimUsers users, ScimGroups groups)
{
    public const string Prefix = "/scim/v2";

    /// <summary>Enough for the largest group, with a name and a link for each member.</summary>
    private const int BodyBytesMax = 4 << 20;

    /// <summary>A client cannot hold a request back until its token has been revoked.</summary>
    private static readonly MinDataRate s_bodyRate = new(bytesPerSecond: 16 * 1024, TimeSpan.FromSeconds(10));

    public static ScimServer Create(IServiceProvider node)
    {
        var store = new ScimStore(node.GetRequiredService<ISqlEngine>());
        var writer = ActivatorUtilities.CreateInstance<ScimUserWriter>(node);
        return ActivatorUtilities.CreateInstance<ScimServer>(
            node, ActivatorUtilities.CreateInstance<ScimUsers>(node, store, writer),
            ActivatorUtilities.CreateInstance<ScimGroups>(node, store));
    }

    public async Task InvokeAsync(HttpContext http)
    {
        http.Features.Get<IStatusCodePagesFeature>()?.Enabled = false;
        ScimReply reply;
        try
        {
            reply = await AuthenticateAsync(http);
        }
        catch (Exception failure) when (failure is StoreUnavailableException or AskFailedException)
        {
            reply = ScimReply.Of(new ScimError(503, null, "The store is unavailable. Repeat the request later."));
        }
        catch (BadHttpRequestException failure)
        {
            reply = ScimReply.Of(new ScimError(failure.StatusCode, null, failure.Message));
        }
        catch (OperationCanceledException) when (http.RequestAborted.IsCancellationRequested)
        {
            return;
        }

        (http.Response.StatusCode, http.Response.Headers.Location) = (reply.Status, reply.Location);
        if (reply.Body is { } body)
        {
            http.Response.ContentType = "application/scim+json; charset=utf-8";
            await http.Response.WriteAsync(body.ToJsonString());
        }
    }

    private static ScimReply NotAllowed(string method) =>
        ScimReply.Of(new ScimError(405, null, $"This URL does not take {method}."));

    private static ScimReply Describe(IEnumerable<JsonObject> all, string? id) => id is null
        ? new(StatusCodes.Status200OK, ScimDocuments.List(all.Count(), 1, all))
        : all.FirstOrDefault(one => (string?)one["id"] == id) is { } found
            ? new(StatusCodes.Status200OK, found) : ScimReply.NotFound("resource");

    private static async Task<ScimReply> ServeAsync(
        HttpContext http, ScimRequest request, IScimResources resources, string? segment)
    {
        var (method, filter) = (http.Request.Method, request.Query["filter"].ToString());

        // No resource has the id 0.
        _ = long.TryParse(segment, NumberStyles.None, CultureInfo.InvariantCulture, out var id);
        switch (method, segment)
        {
            case ("GET", null):
                return filter.Length == 0 ? await resources.ListAsync(request, [])
                    : await resources.ListAsync(request, ScimFilter.ParseAll(filter) ?? [new("", "")]);
            case ("GET", _):
                return await resources.GetAsync(request, id);
            case ("DELETE", not null):
                return await resources.RemoveAsync(request, id);
            case ("POST", null) or ("PUT" or "PATCH", not null):
                break;
            default:
                return NotAllowed(method);
        }

        if (JsonText.ParseObject(await ReadAsync(http)) is not { } body)
        {
            return ScimReply.Of(ScimError.Syntax("The body is not a JSON object in UTF-8."));
        }

        return method == "POST" ? await resources.AddAsync(request, ScimChange.OfResource(body))
            : method == "PUT" ? await resources.ChangeAsync(request, id, ScimChange.OfResource(body), isWhole: true)
            : ScimChange.TryReadPatch(body, out var changes) is { } error
                ? await resources.ChangeAsync(request with { Fault = error }, id, changes, isWhole: false)
            : await resources.ChangeAsync(request, id, changes, isWhole: false);
    }

    private static async Task<byte[]> ReadAsync(HttpContext http)
    {
        http.Features.Get<IHttpMinRequestBodyDataRateFeature>()?.MinDataRate = s_bodyRate;
        http.Features.Get<IHttpMaxRequestBodySizeFeature>()?.MaxRequestBodySize = BodyBytesMax;
        using var body = new MemoryStream();
        await http.Request.Body.CopyToAsync(body, http.RequestAborted);
        return body.ToArray();
    }

    private async Task<ScimReply> AuthenticateAsync(HttpContext http)
    {
        if (TokenExchange.ReadBearer(http.Request.Headers.Authorization.ToString()) is not { } token
            || await tokens.FindAsync(token, isPublic: true, http.RequestAborted) is not { } caller)
        {
            http.Response.Headers.WWWAuthenticate = "Bearer realm=\"mailcluster\"";
            return ScimReply.Of(new ScimError(401, null, "Send a tenant's API token as \"Authorization: Bearer\"."));
        }

        // A leaver's token is still the provider's too, and must not fail to lock out the next leaver.
        var stopped = (caller with { IsForScimOnly = false }).RequireApiScope();
        caller = caller with { IsForScimOnly = false, IsStopped = false, IsLockedByHost = false };
        var permission = HttpMethods.IsGet(http.Request.Method) ? Permission.ReadTenant : Permission.ChangeTenant;
        var scope = caller.Require(permission) ?? await lookup.FindScopeAsync(caller, null, http.RequestAborted);
        if (scope.Value is not { Id: { } tenant, Name: { } name })
        {
            return ScimReply.Of(
                scope.Refusal ?? Refusal.Forbidden("SCIM needs a token that was added with --tenant."));
        }

        return await RouteAsync(http, new(
            caller with
            {
                Source = http.Connection.RemoteIpAddress?.ToString(),
                OnWarning = warning => WarningHeader.Add(http.Response, warning),
            },
            tenant, name,
            $"{http.Request.Scheme}://{http.Request.Host.ToUriComponent()}{Prefix}", http.Request.Query,
            HttpMethods.IsGet(http.Request.Method) ? http.RequestAborted : CancellationToken.None)
        {
            Fault = stopped is null ? null : new(StatusCodes.Status403Forbidden, null, stopped.Detail),
        });
    }

    private async Task<ScimReply> RouteAsync(HttpContext http, ScimRequest request)
    {
        var segments = http.Request.Path.Value![Prefix.Length..].Split('/', StringSplitOptions.RemoveEmptyEntries);
        var (kind, id) = (segments.FirstOrDefault()?.ToUpperInvariant(), segments.ElementAtOrDefault(1));
        return kind switch
        {
            _ when segments.Length > 2 => ScimReply.NotFound("resource"),
            _ when kind is "BULK" or "ME" or ".SEARCH" || id == ".search" =>
                ScimReply.Of(new ScimError(501, null, "Bulk requests, /Me and searches by POST are not supported.")),
            "USERS" => await ServeAsync(http, request, users, id),
            "GROUPS" => await ServeAsync(http, request, groups, id),
            _ when !HttpMethods.IsGet(http.Request.Method) => NotAllowed(http.Request.Method),
            "SERVICEPROVIDERCONFIG" => new(StatusCodes.Status200OK, ScimDocuments.Configuration()),
            "RESOURCETYPES" => Describe(ScimDocuments.ResourceTypes(), id),
            "SCHEMAS" => Describe(ScimDocuments.Schemas(), id),
            _ => ScimReply.NotFound("resource"),
        };
    }
}
