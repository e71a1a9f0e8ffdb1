using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using MailCluster.Actors.Diagnosis;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.Tracing;
using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Support;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Admin.WriteBack;

internal sealed record ApiAnswer(int Status, string Body)
{
    public bool IsSuccess => Status is >= 200 and < 300;

    public JsonNode Json => JsonNode.Parse(Body)!;

    public override string ToString() => $"{Status} {Body}";
}

/// <summary>
/// A node without background jobs, so that only requests change its store. It serves the routes in memory too, because
/// a mailbox user has no token to send.
/// </summary>
public sealed partial class WriteBackHost : IAsyncLifetime
{
    private RequestDelegate _pipeline = null!;

    public ManagedNode Node { get; } = new SqliteNode { MayChangeHost = true };

    /// <summary>The paths that have both GET and PUT. Each parameter is written as {}.</summary>
    public string[] Resources { get; private set; } = [];

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    public static string WithoutNames(string route) => Parameter().Replace(route, "{}");

    public async ValueTask InitializeAsync()
    {
        await Node.InitializeAsync();
        await Node.Service<JobRunner>().DisposeAsync();
        _pipeline = new ApplicationBuilder(Node.Running.Node.Services).UseRouting().UseEndpoints(routes =>
        {
            routes.MapAdmin();
            var endpoints = routes.DataSources.SelectMany(source => source.Endpoints).OfType<RouteEndpoint>();
            var paths = endpoints.ToLookup(
                route => route.Metadata.GetRequiredMetadata<HttpMethodMetadata>().HttpMethods[0],
                route => WithoutNames(route.RoutePattern.RawText![(AdminEndpoints.Prefix.Length + 1)..]));
            Resources = [.. paths["GET"].Intersect(paths["PUT"])];
        }).Build();
    }

    public ValueTask DisposeAsync() => Node.DisposeAsync();

    /// <summary>Returns the administrator of the tenant that has this user, and the user.</summary>
    internal async Task<(Caller Tenant, Caller User)> CallersOfAsync(string address)
    {
        var user = (await Node.Service<CallerDirectory>().FindUserAsync(Caller.Host, address, Cancelled))!;
        return (
            new(Role.TenantAdministrator, user.Tenant, "tenant"),
            new(Role.User, user.Tenant, address) { Account = user.Id });
    }

    /// <summary>Sends a request of the host over HTTP.</summary>
    internal async Task<ApiAnswer> SendAsync(string method, string path, string? body = null)
    {
        using var client = Node.Running.Client();
        using var request = new HttpRequestMessage(new(method), $"{AdminEndpoints.Prefix}/{path}");
        request.Content = body is null ? null : new StringContent(body, Encoding.UTF8, "application/json");
        using var response = await client.SendAsync(request, Cancelled);
        return new((int)response.StatusCode, await response.Content.ReadAsStringAsync(Cancelled));
    }

    internal async Task<ApiAnswer> SendAsync(Caller caller, string method, string path, string? body = null)
    {
        if (caller == Caller.Host)
        {
            return await SendAsync(method, path, body);
        }

        await using var scope = Node.Running.Node.Services.CreateAsyncScope();
        scope.ServiceProvider.GetRequiredService<RequestCaller>().Caller = caller;
        using var request = new MemoryStream(Encoding.UTF8.GetBytes(body ?? ""));
        using var response = new MemoryStream();
        var context = new DefaultHttpContext { RequestServices = scope.ServiceProvider };
        context.Request.Method = method;
        context.Request.Path = $"{AdminEndpoints.Prefix}/{path}";
        context.Request.Body = request;
        context.Request.ContentType = body is null ? null : "application/json";
        context.Features.Set<IHttpRequestBodyDetectionFeature>(new BodyDetection(body is not null));
        context.Response.Body = response;
        try
        {
            await _pipeline(context);
        }
        catch (BadHttpRequestException unreadable)
        {
            return new(unreadable.StatusCode, RequestFaults.Describe(unreadable));
        }

        await context.Response.CompleteAsync();
        return new(context.Response.StatusCode, Encoding.UTF8.GetString(response.ToArray()));
    }

    /// <param name="requests">Each is "METHOD path body". An apostrophe stands for a quotation mark.</param>
    internal async Task ArrangeAsync(Caller caller, params string[] requests)
    {
        foreach (var request in requests)
        {
            var parts = request.Replace('\'', '"').Split(' ', 3);
            var answer = await SendAsync(caller, parts[0], parts[1], parts.ElementAtOrDefault(2));
            Assert.True(answer.IsSuccess, $"{request}: {answer}");
        }
    }

    /// <summary>Returns a line for each stored row, without the audit log, counters and times of use.</summary>
    internal async Task<string[]> ReadStoreAsync()
    {
        await WriteStatisticsAsync();
        var selects = await Node.SqlAsync(
            """
            SELECT 'SELECT ''' || t.name || ''' || ' || group_concat(
                ''' ' || c.name || '='' || quote("' || c.name || '")', ' || ') || ' FROM "' || t.name || '"'
            FROM sqlite_master t, pragma_table_info(t.name) c
            WHERE t.type = 'table' AND t.sql NOT LIKE 'CREATE VIRTUAL%'
                AND t.name NOT IN ('audit', 'commit_token', 'counter', 'sqlite_sequence') AND c.name <> 'last_used'
            GROUP BY t.name
            """);
        return await Node.SqlAsync(string.Join(" UNION ALL ", selects));
    }

    /// <summary>Returns the actor and the action of each audit entry, oldest first.</summary>
    internal async Task<string[]> ReadAuditAsync() =>
        await Node.SqlAsync("SELECT actor || ' ' || action FROM audit ORDER BY id");

    /// <summary>Timers would otherwise write these rows later, between two readings of the store.</summary>
    private async Task WriteStatisticsAsync()
    {
        await Node.Service<MailTrace>().FlushAsync(Cancelled);
        await Node.Service<ActivityRecorder>().FlushAsync();
        await Node.Service<ArrivalRecorder>().FlushAsync();
        await Node.Service<LoginRecorder>().FlushAsync();
        await Node.Service<SentRecorder>().FlushAsync();
    }

    [GeneratedRegex(@"\{[^}]+\}")]
    private static partial Regex Parameter();

    private sealed record BodyDetection(bool CanHaveBody) : IHttpRequestBodyDetectionFeature;
}
