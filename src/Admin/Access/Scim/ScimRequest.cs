using System.Globalization;
using System.Text.Json.Nodes;
using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;
using MailCluster.Shared;
using MailCluster.Shared.Scim;

namespace MailCluster.Admin.Access.Scim;

/// <summary>An authenticated request.</summary>
/// <param name="BaseUrl">The URL of the SCIM service, without a slash at the end.</param>
/// <param name="Cancel">A change is not cancelled, so that a client that disconnects leaves nothing half done.</param>
internal sealed record ScimRequest(
    Caller Caller, TenantId Tenant, string TenantName, string BaseUrl, IQueryCollection Query, CancellationToken Cancel)
{
    /// <summary>The most resources in one page.</summary>
    public const int PageMax = 200;

    /// <summary>Why a change must be refused, whatever it asks for. A deactivation in it still takes effect.</summary>
    public ScimError? Fault { get; init; }

    /// <summary>RFC 7644 §3.4.2.4 corrects a number that is out of range.</summary>
    public long StartIndex => Math.Max(Number("startIndex") ?? 1, 1);

    public int Count => (int)Math.Clamp(Number("count") ?? PageMax, 0, PageMax);

    /// <summary>Applies "attributes" and "excludedAttributes" (RFC 7644 §3.9) to a top-level attribute.</summary>
    public bool Wants(string attribute) => attribute is "id" or "schemas"
        || (Names("attributes") is [_, ..] wanted
            ? wanted.Any(name => name.Split('.')[0].Equals(attribute, StringComparison.OrdinalIgnoreCase))
            : !Names("excludedAttributes").Contains(attribute, StringComparer.OrdinalIgnoreCase));

    private long? Number(string name) =>
        long.TryParse(Query[name], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            ? number : null;

    private string[] Names(string parameter) =>
        [.. Query[parameter].ToString().Split(',', StringSplitOptions.RemoveEmptyEntries).Select(ScimChange.PlainPath)];
}

/// <summary>The status and the body of a response.</summary>
internal sealed record ScimReply(int Status, JsonObject? Body = null, string? Location = null)
{
    public static ScimReply NoContent { get; } = new(StatusCodes.Status204NoContent);

    public static ScimReply Stale { get; } =
        Of(new ScimError(503, null, "Another request has just changed the same user. Repeat this one."));

    public static ScimReply Of(ScimError error) => new(error.Status, ScimDocuments.Error(error));

    public static ScimReply Of(Refusal refusal) => Of(refusal.Kind switch
    {
        RefusalKind.Conflict => new(StatusCodes.Status409Conflict, null, refusal.Detail),

        // The resource of the URL was found before, so a value of the body names something that is missing.
        RefusalKind.Invalid or RefusalKind.NotFound => ScimError.Value($"{refusal.Title}. {refusal.Detail}"),
        _ => new ScimError(refusal.ToProblem().StatusCode, null, refusal.Detail),
    });

    public ScimReply AsCreated(string location) =>
        Status == StatusCodes.Status200OK ? new(StatusCodes.Status201Created, Body, location) : this;

    public static ScimReply NotFound(string what) => Of(new ScimError(404, null, $"There is no such {what}."));

    public static ScimReply Taken(string name) => Of(new ScimError(409, "uniqueness", $"{name} exists already."));

    public static ScimReply BadFilter(string attributes) => Of(new ScimError(
        400, "invalidFilter",
        $"Join at most {ScimFilter.TermsMax} terms ATTRIBUTE eq \"VALUE\" with \"and\", on {attributes}."));
}

/// <summary>The users or the groups of a tenant.</summary>
internal interface IScimResources
{
    /// <param name="filter">The comparisons that must all hold.</param>
    Task<ScimReply> ListAsync(ScimRequest request, IReadOnlyList<ScimFilter> filter);

    Task<ScimReply> GetAsync(ScimRequest request, long id);

    Task<ScimReply> AddAsync(ScimRequest request, List<ScimChange> changes);

    /// <param name="isWhole">The changes come from PUT, so the attributes that they lack are cleared.</param>
    Task<ScimReply> ChangeAsync(ScimRequest request, long id, List<ScimChange> changes, bool isWhole);

    Task<ScimReply> RemoveAsync(ScimRequest request, long id);
}
