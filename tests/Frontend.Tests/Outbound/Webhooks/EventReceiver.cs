using System.Net;
using System.Text.Json;
using System.Threading.Channels;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Xunit;

namespace MailCluster.Frontend.Tests.Outbound.Webhooks;

internal sealed record ReceivedEvent(WebHeaderCollection Headers, string Body)
{
    public string Type => JsonElement.Parse(Body).GetProperty("type").GetString()!;

    public string this[string member] => JsonElement.Parse(Body).GetProperty("data").GetProperty(member).ToString();
}

/// <summary>An HTTP server on loopback that records webhook requests.</summary>
internal sealed class EventReceiver : IAsyncDisposable
{
    private readonly Channel<ReceivedEvent> _events = Channel.CreateUnbounded<ReceivedEvent>();
    private WebApplication _app = null!;

    /// <summary>Chooses the status of each answer.</summary>
    public Func<HttpContext, Task<int>> Answer { get; set; } = _ => Task.FromResult(204);

    public string Url => _app.Urls.Single();

    public int Waiting => _events.Reader.Count;

    public static async Task<EventReceiver> StartAsync(string address)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Parse(address), 0));
        var receiver = new EventReceiver { _app = builder.Build() };
        receiver._app.Run(receiver.ReceiveAsync);
        await receiver._app.StartAsync(TestContext.Current.CancellationToken);
        return receiver;
    }

    public async Task<ReceivedEvent> NextAsync()
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        return await _events.Reader.ReadAsync(deadline.Token);
    }

    public ValueTask DisposeAsync() => _app.DisposeAsync();

    private async Task ReceiveAsync(HttpContext context)
    {
        var (answer, headers) = (Answer, new WebHeaderCollection());
        foreach (var (name, value) in context.Request.Headers)
        {
            headers[name] = value;
        }

        using var body = new StreamReader(context.Request.Body);
        _events.Writer.TryWrite(new(headers, await body.ReadToEndAsync(context.RequestAborted)));
        context.Response.StatusCode = await answer(context);
    }
}
