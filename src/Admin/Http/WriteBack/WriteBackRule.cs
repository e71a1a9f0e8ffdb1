using System.Text.Json.Nodes;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Http.WriteBack;

/// <summary>
/// Lets a PUT route take the response of its GET route as the body. A field of that response can be edited if the
/// request has a field of the same name, or if it is <see cref="Editable"/>. An edit of any other field is refused,
/// unless it is <see cref="Informational"/>.
/// </summary>
/// <param name="Permission">The route's own permission. A body without changes reaches no operation.</param>
internal sealed record WriteBackRule(Permission Permission)
{
    /// <summary>
    /// The fields that change by themselves, or that follow from other fields. They are ignored, because they are out
    /// of date when a client repeats its request. A name also matches in nested objects.
    /// </summary>
    public string[] Informational { get; init; } = [];

    /// <summary>The fields that the request lacks, and that <see cref="Translate"/> handles.</summary>
    public string[] Editable { get; init; } = [];

    /// <summary>
    /// The field that names the object, if a response would otherwise be a valid request. A body that names another
    /// object is an ordinary request, so that a client can copy settings.
    /// </summary>
    public string? Marker { get; init; }

    /// <summary>An omitted request field is cleared, as it was before the response had a marker.</summary>
    public bool OmittedMeansNull { get; init; }

    /// <summary>The route ignores its body, so any body but the present resource is an ordinary request.</summary>
    public bool IgnoresEdits { get; init; }

    /// <summary>Refuses a query that contradicts a written-back body.</summary>
    public Func<IQueryCollection, Refusal?>? CheckQuery { get; init; }

    /// <summary>
    /// Decides whether a body is a response. By default it is if it has a field that only the response has, because
    /// the request would refuse that field.
    /// </summary>
    public Func<JsonObject, bool>? IsResponse { get; init; }

    /// <summary>Returns the call that makes the changes. Repeating an edit must not change the result.</summary>
    public Func<ResourceEdit, Outcome<RouteCall>> Translate { get; init; } =
        static edit => RouteCall.Put(edit.ToRequest());
}

internal static class WriteBackRouteExtensions
{
    public static RouteHandlerBuilder WritesBack(this RouteHandlerBuilder put, WriteBackRule rule) =>
        put.WithMetadata(rule);

    /// <param name="informational">See <see cref="WriteBackRule.Informational"/>.</param>
    public static RouteHandlerBuilder WritesBack(
        this RouteHandlerBuilder put, Permission permission, params string[] informational) =>
        put.WritesBack(new WriteBackRule(permission) { Informational = informational });
}
