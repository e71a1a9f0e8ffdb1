using MailCluster.Admin.Operations;

namespace MailCluster.Web.Hosting;

/// <summary>The status and the text of an error page.</summary>
internal sealed record Problem(int Status, string Title, string Detail)
{
    public static Problem NoPage { get; } = new(
        StatusCodes.Status404NotFound, "Page not found", "There is no page at this address.");

    public static Problem NoAction { get; } = new(
        StatusCodes.Status405MethodNotAllowed, "Request not supported",
        "This page does not take such a request. Nothing was changed.");

    public static Problem Unreadable { get; } = new(
        StatusCodes.Status400BadRequest, "The request cannot be read",
        "The address or the form is damaged. Nothing was changed.");

    public static Problem Forged { get; } = new(
        StatusCodes.Status400BadRequest, "The form has expired",
        "The form is from an earlier login or from another site, or your browser blocks cookies. Nothing was "
        + "changed. Load the page again and repeat your entry.");

    public static Problem TooManyUploads { get; } = new(
        StatusCodes.Status429TooManyRequests, "Too many uploads",
        "Other uploads are running. Nothing was changed. Try again in a minute.");

    public static Problem Outage { get; } = new(
        StatusCodes.Status503ServiceUnavailable, "The service is unavailable",
        "The database cannot be reached. Nothing was changed. Try again in a few minutes.");

    public static Problem Interrupted { get; } = new(
        StatusCodes.Status503ServiceUnavailable, "The service is unavailable",
        "The database or another node stopped responding. Check whether your change was made before you try again.");

    public static Problem Fault { get; } = new(
        StatusCodes.Status500InternalServerError, "Something went wrong",
        "The error has been logged. Please tell your provider if it happens again.");

    public static Problem TooLarge(string limit) => new(
        StatusCodes.Status413PayloadTooLarge, "The upload is too large",
        $"This form takes at most {limit}. Nothing was changed.");

    public static Problem Of(Refusal refusal) => new(
        refusal.Kind switch
        {
            RefusalKind.Invalid => StatusCodes.Status422UnprocessableEntity,
            RefusalKind.Forbidden => StatusCodes.Status403Forbidden,
            RefusalKind.NotFound => StatusCodes.Status404NotFound,
            RefusalKind.Conflict => StatusCodes.Status409Conflict,
            RefusalKind.Busy => StatusCodes.Status429TooManyRequests,
            _ => StatusCodes.Status503ServiceUnavailable,
        },
        refusal.Title, refusal.Detail);
}
