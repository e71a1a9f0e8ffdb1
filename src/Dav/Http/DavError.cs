using MailCluster.Dav.Xml;

namespace MailCluster.Dav.Http;

/// <summary>The answer to a request that is refused.</summary>
/// <param name="Text">Tells a person what is wrong.</param>
/// <param name="Condition">The precondition that failed (RFC 4918 §16), if an RFC names one.</param>
internal sealed record DavError(int Status, string Text, Element? Condition = null)
{
    public static readonly DavError NotFound = new(StatusCodes.Status404NotFound, "Nothing exists at this URL.");

    public static readonly DavError NotAllowed = new(
        StatusCodes.Status405MethodNotAllowed, "This method cannot be used at this URL.");

    public static readonly DavError NoParent = new(
        StatusCodes.Status409Conflict, "The collection that would contain this URL does not exist.");

    public static readonly DavError Changed = new(
        StatusCodes.Status412PreconditionFailed, "The resource is not in the state that the request's headers expect.");

    public static readonly DavError Unavailable = new(
        StatusCodes.Status503ServiceUnavailable, "The service is temporarily unavailable. Try again later.");

    public static DavError BadRequest(string text) => new(StatusCodes.Status400BadRequest, text);

    public static DavError Forbidden(string text) => new(StatusCodes.Status403Forbidden, text);

    public static DavError Forbidden(Name condition, string text) =>
        new(StatusCodes.Status403Forbidden, text, new Element(condition));

    /// <summary>RFC 3744 §7.1.1.</summary>
    public static DavError NeedsPrivilege(string href, string privilege, string text) => new(
        StatusCodes.Status403Forbidden, text,
        new Element(
            Name.Dav("need-privileges"),
            new Element(
                Name.Dav("resource"), Element.Href(href),
                new Element(Name.Dav("privilege"), new Element(Name.Dav(privilege))))));

    public async Task SendAsync(HttpResponse response)
    {
        response.StatusCode = Status;
        if (Status is StatusCodes.Status503ServiceUnavailable or StatusCodes.Status429TooManyRequests)
        {
            response.Headers.RetryAfter = "10";
        }

        if (Condition is not null)
        {
            // The text is a comment, because every child element counts as a condition (RFC 4918 §14.5).
            using var output = new XmlResponse(response, Status, Name.Dav("error"));
            await output.AddAsync(Condition);
            output.AddComment(Text);
            await output.CompleteAsync();
        }
        else if (Status != StatusCodes.Status304NotModified)
        {
            await Results.Text(Text + "\n", "text/plain; charset=utf-8").ExecuteAsync(response.HttpContext);
        }
    }
}
