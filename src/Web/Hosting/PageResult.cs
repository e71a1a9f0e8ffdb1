using MailCluster.Admin.Operations;

namespace MailCluster.Web.Hosting;

/// <summary>The response of a page to a submitted form.</summary>
internal abstract record PageResult
{
    private PageResult()
    {
    }

    /// <summary>Sends the browser to a page, so that reloading does not repeat the change.</summary>
    /// <param name="Message">Shown once on that page.</param>
    public sealed record Redirect(string Url, string? Message = null) : PageResult;

    /// <summary>Shows the page again, with the error and with what was typed.</summary>
    /// <param name="Field">Null lets the field be chosen by the title of the refusal.</param>
    public sealed record Refused(Refusal Refusal, string? Field = null) : PageResult;

    /// <summary>Renders the page at once, for a result that is shown only once, such as a new password.</summary>
    public sealed record Show : PageResult;

    /// <summary>Sends something other than a page, such as a file or JSON.</summary>
    public sealed record Custom(Func<HttpResponse, Task> WriteAsync) : PageResult;
}

/// <summary>Stops a page whose data was refused. The console then shows an error page instead.</summary>
internal sealed class PageRefusedException(Refusal refusal) : Exception(refusal.Title)
{
    public Refusal Refusal => refusal;
}
