namespace MailCluster.Frontend.Tests.Admin;

/// <summary>The callers who may use a route. Those of a tenant may use it only on that tenant.</summary>
[Flags]
internal enum Who
{
    Host = 1,
    HostReadToken = 2,
    HostHelpDesk = 4,
    Tenant = 8,
    TenantReadToken = 16,
    TenantHelpDesk = 32,

    /// <summary>The user {address}.</summary>
    User = 64,

    ReadHost = Host | HostReadToken | HostHelpDesk,
    ChangeTenant = Host | Tenant,
    ReadAccess = ChangeTenant | HostReadToken | TenantReadToken,
    ReadTenant = ReadAccess | HostHelpDesk | TenantHelpDesk,
    ChangeMailbox = ChangeTenant | User,
    ResetPassword = ChangeMailbox | HostHelpDesk | TenantHelpDesk,
    ReadMailbox = ReadTenant | User,
}

/// <summary>
/// One route of the API. Each call gets a new tenant with one domain and one user, for which {tenant}, {domain} and
/// {address} stand. Any other {field} is taken from the responses to <see cref="Before"/>.
/// </summary>
/// <param name="Route">The method and the pattern, as mapped.</param>
/// <param name="Audit">The action that the call must record, or null if it changes nothing.</param>
internal sealed record RoleRow(string Route, Who Allowed, string? Audit = null, string? Body = null)
{
    /// <summary>The path to call, if it is not the pattern itself.</summary>
    public string? Path { get; init; }

    /// <summary>
    /// Requests that the host makes first, each as "METHOD path body". With the prefix "tenant ", the tenant makes it.
    /// </summary>
    public string[] Before { get; init; } = [];

    /// <summary>The status for an allowed caller, if the route cannot succeed on the test's node.</summary>
    public int? Status { get; init; }

    public string ContentType { get; init; } = "application/json";
}
