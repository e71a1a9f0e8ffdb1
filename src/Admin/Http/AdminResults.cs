using MailCluster.Admin.Operations;
using Microsoft.AspNetCore.Http.HttpResults;

namespace MailCluster.Admin.Http;

/// <summary>Turns the result of an operation into an HTTP response. Refusals are problem details (RFC 9457).</summary>
internal static class AdminResults
{
    public static ProblemHttpResult Problem(int status, string title, string detail) =>
        TypedResults.Problem(detail: detail, statusCode: status, title: title);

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
        refusal.Title, refusal.Detail);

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

    /// <summary>A path segment may contain "@" (RFC 3986 §3.3), which keeps addresses readable.</summary>
    private static string Escape(string segment) =>
        Uri.EscapeDataString(segment).Replace("%40", "@", StringComparison.Ordinal);
}
