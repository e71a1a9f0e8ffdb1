namespace MailCluster.Admin.Operations;

/// <summary>
/// The values of "code" in the errors of the API. Programs compare them, so an error keeps its code when its text
/// changes. docs/billing.md lists them.
/// </summary>
internal static class ErrorCodes
{
    public const string Invalid = "invalid";
    public const string Unauthorized = "unauthorized";
    public const string Forbidden = "forbidden";
    public const string NotFound = "not-found";

    /// <summary>Differs from <see cref="NotFound"/>, so that a wrong URL is not taken for a removed object.</summary>
    public const string NoRoute = "no-route";

    /// <summary>The object that was to be created exists.</summary>
    public const string Exists = "exists";

    /// <summary>The name belongs to another kind of object, or to another owner.</summary>
    public const string NameTaken = "name-taken";

    public const string LimitReached = "limit-reached";
    public const string InUse = "in-use";
    public const string ConcurrentChange = "concurrent-change";
    public const string Upgrading = "upgrading";
    public const string Locked = "locked";
    public const string Terminated = "terminated";
    public const string Conflict = "conflict";
    public const string Busy = "busy";
    public const string Unavailable = "unavailable";
    public const string Internal = "internal";
}
