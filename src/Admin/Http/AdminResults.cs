using MailCluster.Admin.Operations;
using Microsoft.AspNetCore.Http.HttpResults;

namespace MailCluster.Admin.Http;

/// <summary>Turns the result of an operation into an HTTP response. Refusals are problem details (RFC 9457).</summary>
internal static class AdminResults
{
    public const string CodeField = "code";

    public static ProblemHttpResult Problem(int status, string title, string detail, string? code = null) =>
        TypedResults.Problem(
            detail: detail, statusCode: status, title: title, extensions: [new(CodeField, code ?? CodeOf(status))]);

    /// <summary>Adds the code to an error that comes from ASP.NET Core or from an exception.</summary>
    public static void AddCode(ProblemDetailsContext context) => context.ProblemDetails.Extensions.TryAdd(
        CodeField,
        context.ProblemDetails.Status is StatusCodes.Status404NotFound or StatusCodes.Status405MethodNotAllowed
            ? ErrorCodes.NoRoute : CodeOf(context.ProblemDetails.Status));

    public static ProblemHttpResult ToProblem(this Refusal refusal) => Problem(
        refusal.Kind switch
        {
            RefusalKind.Invalid => StatusCodes.Status400BadRequest,
            RefusalKind.Forbidden => StatusCodes.Status403Forbidden,
            RefusalKind.NotFound => StatusCodes.Status404NotFound,
            RefusalKind.Conflict => StatusCodes.Status409Conflict,
            RefusalKind.Busy => StatusCodes.Status429TooManyRequests,
            _ => StatusCodes.Status503ServiceUnavailable,
        },
        refusal.Title, refusal.Detail, refusal.Code);

    public static async Task<Results<Ok<T>, ProblemHttpResult>> OkAsync<T>(this Task<Outcome<T>> operation)
        where T : class
    {
        var outcome = await operation;
        return outcome.IsRefused ? outcome.Refusal.ToProblem() : TypedResults.Ok(outcome.Value);
    }

    /// <param name="location">The unescaped path segments of the new resource, below the API's prefix.</param>
    public static async Task<Results<Created<T>, ProblemHttpResult>> CreatedAsync<T>(
        this Task<Outcome<T>> operation, Func<T, string[]> location)
        where T : class
    {
        var outcome = await operation;
        return outcome.IsRefused ? outcome.Refusal.ToProblem() : TypedResults.Created(
            $"{AdminEndpoints.Prefix}/{string.Join('/', location(outcome.Value).Select(Escape))}", outcome.Value);
    }

    public static async Task<Results<NoContent, ProblemHttpResult>> NoContentAsync(this Task<Refusal?> operation) =>
        await operation is { } refusal ? refusal.ToProblem() : TypedResults.NoContent();

    private static string CodeOf(int? status) => status switch
    {
        StatusCodes.Status401Unauthorized => ErrorCodes.Unauthorized,
        StatusCodes.Status403Forbidden => ErrorCodes.Forbidden,
        StatusCodes.Status404NotFound => ErrorCodes.NotFound,
        StatusCodes.Status409Conflict => ErrorCodes.Conflict,
        StatusCodes.Status429TooManyRequests => ErrorCodes.Busy,
        StatusCodes.Status503ServiceUnavailable => ErrorCodes.Unavailable,
        < StatusCodes.Status500InternalServerError => ErrorCodes.Invalid,
        _ => ErrorCodes.Internal,
    };

    /// <summary>A path segment may contain "@" (RFC 3986 §3.3), which keeps addresses readable.</summary>
    private static string Escape(string segment) =>
        Uri.EscapeDataString(segment).Replace("%40", "@", StringComparison.Ordinal);
}
