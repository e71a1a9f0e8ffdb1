using MailCluster.Actors.Storage;
using MailCluster.Frontend.Edge.Tls;

namespace MailCluster.Frontend.Edge.Web;

/// <summary>Answers http-01 challenges (RFC 8555 §8.3), whichever node has placed the order.</summary>
internal sealed class HttpChallenges(OpenChallenges challenges)
{
    public const string Path = "/.well-known/acme-challenge";

    public async Task AnswerAsync(HttpContext context)
    {
        var (request, response) = (context.Request, context.Response);
        response.Headers.CacheControl = "no-store";
        if (!HttpMethods.IsGet(request.Method) && !HttpMethods.IsHead(request.Method))
        {
            response.StatusCode = StatusCodes.Status405MethodNotAllowed;
            response.Headers.Allow = "GET, HEAD";
            return;
        }

        try
        {
            var token = request.Path.Value![Path.Length..].TrimStart('/');
            if ((await challenges.ListAsync()).FirstOrDefault(open => open.Token == token) is { } challenge)
            {
                response.ContentType = "application/octet-stream";
                await response.WriteAsync(challenge.KeyAuthorization, context.RequestAborted);
            }
            else
            {
                response.StatusCode = StatusCodes.Status404NotFound;
            }
        }
        catch (StoreUnavailableException)
        {
            response.StatusCode = StatusCodes.Status503ServiceUnavailable;
        }
    }
}
