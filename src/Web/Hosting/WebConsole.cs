using MailCluster.Actors;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Translations;
using MailCluster.Admin.Operations;
using MailCluster.Web.Sessions;
using MailCluster.Web.Webmail;

namespace MailCluster.Web.Hosting;

/// <summary>Handles every request below /console. It is created at the first such request.</summary>
internal sealed class WebConsole : IDisposable
{
    /// <summary>Scripts, styles and images come only from this host, and never from inside a page.</summary>
    private const string ContentPolicy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
        + "form-action 'self'; frame-ancestors 'none'; base-uri 'none'";

    private const string NewPasswordPath = "/login/new-password";
    private const string LockedPath = "/login/locked";

    private readonly ILoggerFactory _loggers;
    private readonly ILogger _log;
    private readonly ConsoleAssets _assets;
    private readonly ConsoleServices _services;
    private readonly LanguageCatalog _languages;
    private readonly UploadSlots _uploads = new();

    public WebConsole(IServiceProvider node, ConsoleSettings settings)
    {
        _loggers = node.GetRequiredService<ILoggerFactory>();
        _log = _loggers.CreateLogger("MailCluster.Console");
        _languages = node.GetRequiredService<SystemMail>().Languages;
        _assets = new ConsoleAssets(settings, _log);
        _services = new ConsoleServices(node, settings, _assets);
    }

    public async Task InvokeAsync(HttpContext http)
    {
        _ = (http.Request.PathBase + http.Request.Path).StartsWithSegments(Urls.Root, out var rest);
        var visit = new Visit(http, "/" + rest.Value?.Trim('/'), _languages);
        var renderer = new PageRenderer(visit, _services, _loggers);
        AddHeaders(http.Response.Headers, http.Request.IsHttps);
        try
        {
            if (!await _assets.TryServeAsync(visit) && await TryServeAsync(visit, renderer) is { } problem)
            {
                await renderer.ShowAsync(problem);
            }
        }
        catch (Exception exception) when (exception is OperationCanceledException or IOException
            && http.RequestAborted.IsCancellationRequested)
        {
            // The browser has closed the connection.
        }
    }

    public void Dispose()
    {
        _services.Dispose();
        _uploads.Dispose();
    }

    private static void AddHeaders(IHeaderDictionary headers, bool isHttps)
    {
        // RFC 6797 §7.2 forbids the header over plain HTTP. Subdomains are left out, because others may run them.
        if (isHttps)
        {
            headers.StrictTransportSecurity = "max-age=31536000";
        }

        headers.ContentSecurityPolicy = ContentPolicy;
        headers.XContentTypeOptions = "nosniff";
        headers.XFrameOptions = "DENY";
        headers.CacheControl = "no-cache, no-store";
        headers["Referrer-Policy"] = "same-origin";
        headers["Cross-Origin-Opener-Policy"] = "same-origin";
    }

    /// <summary>Returns the page that the session is confined to, or null.</summary>
    private static string? OnlyPathOf(Visit visit) => visit.Session is { Caller.IsLockedByHost: true } ? LockedPath
        : visit.Session is { IsNewPasswordNext: true } ? NewPasswordPath : null;

    private static bool MayOpen(Visit visit, PageEntry page) => OnlyPathOf(visit) is { } only
        ? page.Stage == LoginStage.Anonymous || visit.Path == only || visit.Path == "/logout"
        : visit.Stage >= page.Stage;

    /// <summary>Returns the URL of the login step that the browser has to pass first.</summary>
    private static string LoginUrl(Visit visit) => Urls.To(
        visit.Session is null ? "/login" : OnlyPathOf(visit) ?? "/login/second-step",
        ("next", NextOf(visit)),
        ("ended", visit.Session is not null ? null
            : visit.Action is not null ? "form" : ConsoleSessions.HasCookie(visit.Http) ? "session" : null));

    private static string? NextOf(Visit visit) => visit.Path switch
    {
        "/" => null,
        "/webmail" => Urls.WebmailAfterLogin,
        "/logout" when visit.Query(Urls.AfterParameter) == "webmail" => Urls.WebmailAfterLogin,
        _ => visit.Url,
    };

    /// <returns>Null if the response has been written.</returns>
    private async Task<Problem?> TryServeAsync(Visit visit, PageRenderer renderer)
    {
        try
        {
            return await ServeAsync(visit, renderer);
        }
        catch (PageRefusedException refused)
        {
            return Problem.Of(refused.Refusal);
        }
        catch (Exception exception) when (!visit.Http.Response.HasStarted
            && exception is StoreUnavailableException or AskFailedException)
        {
            return visit.Receiver is null ? Problem.Outage : Problem.Interrupted;
        }
        catch (Exception exception) when (!visit.Http.Response.HasStarted && exception is not BadHttpRequestException
            && !visit.Http.RequestAborted.IsCancellationRequested)
        {
            ConsoleLog.PageFailed(_log, visit.Path, exception);
            return Problem.Fault;
        }
    }

    private async Task<Problem?> ServeAsync(Visit visit, PageRenderer renderer)
    {
        if (visit.Path == PasswordChanges.Path)
        {
            await _services.GetRequiredService<PasswordChanges>().InvokeAsync(visit);
            return null;
        }

        if (visit.Path.StartsWith(WebmailApi.Prefix, StringComparison.Ordinal))
        {
            await _services.GetRequiredService<WebmailApi>().InvokeAsync(visit);
            return null;
        }

        var request = visit.Http.Request;
        var protection = await _services.GetRequiredService<ConsoleKeys>().GetAsync(visit.Http.RequestAborted);
        await _services.GetRequiredService<ConsoleSessions>().ResumeAsync(visit);
        visit.Antiforgery = protection.Antiforgery;
        if (PageCatalog.Find(visit.Path) is not { } page)
        {
            return Problem.NoPage;
        }

        if (FormReader.HasNul(request.Query))
        {
            return Problem.Unreadable;
        }

        if (!MayOpen(visit, page))
        {
            renderer.Redirect(LoginUrl(visit));
            return null;
        }

        if (HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method))
        {
            await renderer.RunAsync(page, protection.Flash);
            return null;
        }

        return visit.Action is not null && page.Actions.TryGetValue(visit.Action, out var action)
            ? await PostAsync(visit, page, action, renderer, protection.Flash)
            : Problem.NoAction;
    }

    private async Task<Problem?> PostAsync(
        Visit visit, PageEntry page, PageAction action, PageRenderer renderer, FlashCookie flash)
    {
        // Only those who may change a tenant have a use for uploads, so nobody else can occupy the few slots.
        var hasFile = action.HasFile && visit.Session?.Caller.May(Permission.ChangeTenant) == true;
        var tenant = visit.Session?.Caller.Tenant;
        if (hasFile && !await _uploads.TryTakeAsync(tenant, visit.Http.RequestAborted))
        {
            return Problem.TooManyUploads;
        }

        try
        {
            if (await FormReader.ReadAsync(visit, hasFile) is { } problem)
            {
                return problem;
            }

            // A client can take hours to send a form, and its login may have been revoked meanwhile.
            await _services.GetRequiredService<ConsoleSessions>().ResumeAsync(visit);
            if (!MayOpen(visit, page))
            {
                renderer.Redirect(LoginUrl(visit));
                return null;
            }

            visit.Receiver = action;
            await renderer.RunAsync(page, flash);
            return null;
        }
        finally
        {
            if (hasFile)
            {
                _uploads.Release(tenant);
            }
        }
    }
}
