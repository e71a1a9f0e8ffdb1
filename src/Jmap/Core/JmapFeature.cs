using MailCluster.Jmap.Http;

namespace MailCluster.Jmap.Core;

/// <summary>A group of methods, with its capabilities and URLs. <see cref="JmapFeatures"/> lists them all.</summary>
internal abstract class JmapFeature
{
    public virtual IEnumerable<JmapMethod> Methods => [];

    public virtual IEnumerable<Capability> Capabilities => [];

    public virtual IEnumerable<JmapRoute> Routes => [];
}

/// <param name="Capability">The URI that the request must name in "using".</param>
/// <param name="RunAsync">The engine has checked the account, and adds "accountId" to the result.</param>
internal sealed record JmapMethod(string Name, string Capability, Func<JmapCall, ValueTask<MethodResult>> RunAsync)
{
    public bool HasAccount { get; init; } = true;

    /// <summary>Whether a read-only account refuses the method.</summary>
    public bool Writes { get; init; } = Name.Split('/')[1] is "set" or "copy" or "import";
}

/// <summary>A capability of the session (RFC 8620 §2).</summary>
internal sealed record Capability(string Uri)
{
    public const string Core = "urn:ietf:params:jmap:core";
    public const string Mail = "urn:ietf:params:jmap:mail";
    public const string Submission = "urn:ietf:params:jmap:submission";
    public const string Vacation = "urn:ietf:params:jmap:vacationresponse";
    public const string Quota = "urn:ietf:params:jmap:quota";
    public const string Sieve = "urn:ietf:params:jmap:sieve";
    public const string Vapid = "urn:ietf:params:jmap:webpush-vapid";

    /// <summary>Returns the object for "capabilities". It must not change while the node runs.</summary>
    public Func<ValueTask<JsonObject>> OfServerAsync { get; init; } = static () => new([]);

    /// <summary>Decides whether the methods can be used in an account. It runs for each call.</summary>
    public Func<JmapAccount, bool> IsIn { get; init; } = static _ => true;

    /// <summary>Returns the object for "accountCapabilities". It may depend only on the account and settings.</summary>
    public Func<JmapAccount, JsonObject> OfAccount { get; init; } = static _ => [];
}

/// <summary>Serves the URLs below /jmap/NAME for a user who has logged in. A GET route also gets HEAD.</summary>
/// <param name="ServeAsync">Receives the decoded segments after the name. Returns null if it has answered.</param>
internal sealed record JmapRoute(
    string Method, string Name, Func<JmapRequest, string[], ValueTask<Problem?>> ServeAsync)
{
    /// <summary>The name of the limit on a user's concurrent requests to this route, if it has one.</summary>
    public string? ConcurrencyLimit { get; init; }
}
