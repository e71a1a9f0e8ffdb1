using System.Net;
using System.Text.Json.Nodes;
using MailCluster.Frontend.Tests.Cli;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Xunit;

namespace MailCluster.Frontend.Tests.Migration;

/// <summary>
/// A proxy for a node's admin API. It refuses the corrections of a pass, as version 0.9.0 does until its upgrade is
/// finished.
/// </summary>
internal sealed class UpgradingNode(RunningNode node, WebApplication app) : IAsyncDisposable
{
    public const string Refusal = "Correcting imported mail needs a finished upgrade.";

    private readonly HttpClient _api = node.Client();

    /// <summary>Also refuses new shares, so that a pass cannot import access rights.</summary>
    public bool RefusesShares { get; set; }

    public static async Task<UpgradingNode> StartAsync(RunningNode node)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(static kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        var app = builder.Build();
        var proxy = new UpgradingNode(node, app);
        app.Run(proxy.ForwardAsync);
        await app.StartAsync(TestContext.Current.CancellationToken);
        return proxy;
    }

    public Task<CommandRun> RunAsync(string line) => CommandRun.AsPersonAsync(
        null, [.. line.Split(' '), "--url", app.Urls.Single(), "--token-file", node.TokenFile]);

    public async ValueTask DisposeAsync()
    {
        await app.DisposeAsync();
        _api.Dispose();
    }

    private async Task ForwardAsync(HttpContext context)
    {
        var path = context.Request.Path.ToUriComponent();
        var addsShare = context.Request.Method == "POST" && path.EndsWith("/shares", StringComparison.Ordinal);
        if (path.EndsWith("/pass/corrections", StringComparison.Ordinal) || (addsShare && RefusesShares))
        {
            context.Response.StatusCode = StatusCodes.Status409Conflict;
            return;
        }

        using var request = new HttpRequestMessage(new(context.Request.Method), path + context.Request.QueryString);
        if (context.Request.ContentType is { } type)
        {
            request.Content = new StreamContent(context.Request.Body);
            request.Content.Headers.Add("Content-Type", type);
        }

        using var answer = await _api.SendAsync(request, context.RequestAborted);
        var text = await answer.Content.ReadAsStringAsync(context.RequestAborted);
        if (path.EndsWith("/pass/folders", StringComparison.Ordinal))
        {
            var folders = JsonNode.Parse(text)!;
            folders["correctionRefusal"] = Refusal;
            text = folders.ToJsonString();
        }

        context.Response.StatusCode = (int)answer.StatusCode;
        if (text.Length > 0)
        {
            context.Response.ContentType = answer.Content.Headers.ContentType?.ToString();
            await context.Response.WriteAsync(text, context.RequestAborted);
        }
    }
}
