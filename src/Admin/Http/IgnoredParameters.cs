using MailCluster.Admin.Operations;
using Microsoft.AspNetCore.Http.Metadata;

namespace MailCluster.Admin.Http;

/// <summary>
/// Refuses a query parameter that seems to narrow a change, if the route would ignore it. PATCH /sending?tenant=x would
/// otherwise change the whole host.
/// </summary>
internal sealed class IgnoredParameters(RouteEndpointBuilder route)
{
    private static readonly string[] s_narrowing = ["tenant", "domain", "user", "dryRun"];

    public Refusal? Check(HttpRequest request) => HttpMethods.IsGet(request.Method)
        || Array.Find(s_narrowing, name => request.Query.ContainsKey(name) && !IsBound(name)) is not { } ignored ? null
        : Refusal.Invalid(
            "The query",
            $"This route has no query parameter \"{ignored}\", so nothing was changed. /openapi/v1.json lists the "
            + "routes and their parameters.");

    private static bool IsSimple(Type type) => type == typeof(string) || type == typeof(bool) || type == typeof(bool?);

    /// <summary>A handler's parameter comes from the query unless the path has it, or it is the body.</summary>
    private bool IsBound(string name) => route.RoutePattern.GetParameter(name) is null
        && route.Metadata.OfType<IParameterBindingMetadata>().Any(parameter =>
            name.Equals(parameter.Name, StringComparison.OrdinalIgnoreCase)
            && IsSimple(parameter.ParameterInfo.ParameterType));
}
