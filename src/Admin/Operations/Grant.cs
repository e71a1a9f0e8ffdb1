namespace MailCluster.Admin.Operations;

/// <summary>The role and tenant of a new administrator or token. They are never more than the caller has.</summary>
internal sealed record Grant(Role Role, TenantScope Tenant)
{
    private const int NameLengthMax = 254;

    /// <summary>The name appears in URLs, so it cannot be a dot segment (RFC 3986 §3.3).</summary>
    public static Refusal? CheckName(string name) =>
        name.Length is 0 or > NameLengthMax || name != name.Trim() || name.Any(char.IsControl) || name is "." or ".."
            ? Refusal.Invalid(
                "The name", $"Use 1 to {NameLengthMax} characters, no control characters, and no space at either end.")
            : null;

    /// <param name="role">The default is tenant administrator if there is a tenant, or else host administrator.</param>
    /// <param name="tenant">The default is the caller's.</param>
    public static async Task<Outcome<Grant>> ResolveAsync(
        Caller caller, string? role, string? tenant, CallerDirectory lookup, CancellationToken cancellationToken)
    {
        var scope = await lookup.FindScopeAsync(caller, tenant, cancellationToken);
        if (scope.IsRefused)
        {
            return scope.Refusal;
        }

        if (await lookup.RefuseTerminatedAsync(caller, tenant, null, cancellationToken) is { } ended)
        {
            return ended;
        }

        var hasTenant = scope.Value.Id is not null;
        return (role is not null ? RoleText.Parse(role) : hasTenant ? Role.TenantAdministrator : Role.HostAdministrator)
            switch
        {
            null => Refusal.Invalid("The role", $"Use {RoleText.Forms}."),
            var wanted when wanted > caller.Role =>
                Refusal.Forbidden("You cannot grant a stronger role than your own."),
            Role.HostAdministrator when hasTenant =>
                Refusal.Invalid("The tenant", "A host administrator has no tenant."),
            Role.TenantAdministrator when !hasTenant =>
                Refusal.Invalid("The tenant", "Name the tenant of a tenant administrator."),
            var wanted => new Grant(wanted.Value, scope.Value),
        };
    }
}
