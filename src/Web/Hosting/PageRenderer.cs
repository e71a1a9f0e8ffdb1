using MailCluster.Web.Layout;
using MailCluster.Web.Sessions;
using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Web;

namespace MailCluster.Web.Hosting;

/// <summary>
/// Runs a page and writes the response. Nothing is sent before the page is complete, so that a failure can still
/// become an error page with the right status.
/// </summary>
internal sealed class PageRenderer(Visit visit, IServiceProvider console, ILoggerFactory loggers) : IServiceProvider
{
    public object? GetService(Type serviceType) =>
        serviceType == typeof(Visit) ? visit : console.GetService(serviceType);

    public async Task RunAsync(PageEntry page, FlashCookie flash)
    {
        var content = await RenderAsync(page.Component, []);
        switch (visit.Outcome)
        {
            case PageResult.Redirect redirect:
                flash.Set(visit.Http, redirect.Message);
                Redirect(redirect.Url);
                break;
            case PageResult.Custom custom:
                await custom.WriteAsync(visit.Http.Response);
                break;
            case PageResult.Refused refused:
                await WriteAsync(Problem.Of(refused.Refusal).Status, content, null);
                break;
            default:
                await WriteAsync(StatusCodes.Status200OK, content, IsFromHtmx ? null : flash.Take(visit.Http));
                break;
        }
    }

    public async Task ShowAsync(Problem problem)
    {
        visit.Outcome = null;
        if (IsFromHtmx)
        {
            // The error page does not contain the part that was requested, so the browser loads the whole page.
            visit.Http.Response.Headers["HX-Refresh"] = "true";
        }

        var content = await RenderAsync(
            typeof(ErrorPage),
            new() { [nameof(ErrorPage.Title)] = problem.Title, [nameof(ErrorPage.Detail)] = problem.Detail });
        await WriteAsync(problem.Status, content, null);
    }

    public void Redirect(string url)
    {
        var response = visit.Http.Response;
        response.StatusCode = IsFromHtmx ? StatusCodes.Status200OK : StatusCodes.Status303SeeOther;
        response.Headers[IsFromHtmx ? "HX-Redirect" : "Location"] = url;
    }

    private bool IsFromHtmx => visit.Http.Request.Headers.ContainsKey("HX-Request");

    private async Task WriteAsync(int status, string content, string? message)
    {
        var html = await RenderAsync(
            typeof(Frame),
            new() { [nameof(Frame.Content)] = new MarkupString(content), [nameof(Frame.Message)] = message });
        var response = visit.Http.Response;
        (response.StatusCode, response.ContentType) = (status, "text/html; charset=utf-8");
        await response.WriteAsync(html, visit.Http.RequestAborted);
    }

    private async Task<string> RenderAsync(Type component, Dictionary<string, object?> parameters)
    {
        // The request's thread also serves the sockets of mail clients.
        await Task.Yield();
        PageText.UseLanguageOf(visit);
        await using var renderer = new HtmlRenderer(this, loggers);
        return await renderer.Dispatcher.InvokeAsync(async () =>
            (await renderer.RenderComponentAsync(component, ParameterView.FromDictionary(parameters))).ToHtmlString());
    }
}
