namespace MailCluster.Jmap.Http;

/// <summary>The answer to an HTTP request that is refused as a whole (RFC 8620 §3.6.1, RFC 7807).</summary>
internal sealed record Problem(int Status, string Detail, string Type = "about:blank", string? Limit = null)
{
    public static readonly Problem NotFound = new(StatusCodes.Status404NotFound, "Nothing exists at this URL.");

    public static readonly Problem Unavailable = new(
        StatusCodes.Status503ServiceUnavailable, "The service is temporarily unavailable. Try again later.");

    public static Problem Of(string type, string detail) =>
        new(StatusCodes.Status400BadRequest, detail, $"urn:ietf:params:jmap:error:{type}");

    /// <param name="limit">The name of the limit in the session.</param>
    public static Problem OverLimit(string limit, string detail, int status = StatusCodes.Status400BadRequest) =>
        Of("limit", detail) with { Limit = limit, Status = status };

    public void Send(HttpResponse response)
    {
        response.StatusCode = Status;
        response.ContentLength = null;
        response.Headers.CacheControl = "no-store";
        if (Status is StatusCodes.Status503ServiceUnavailable or StatusCodes.Status429TooManyRequests)
        {
            response.Headers.RetryAfter = Limit is null ? "10" : "1";
        }

        var json = new JsonObject { ["type"] = Type, ["status"] = Status, ["detail"] = Detail };
        if (Limit is not null)
        {
            json["limit"] = Limit;
        }

        JsonResponse.Send(response, json, "application/problem+json");
    }
}
