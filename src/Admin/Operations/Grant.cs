namespace MailCluster.Admin.Operations;

/// <summary>The role and tenant of a new administrator or token. They are never more than the caller has.</summary>
internal sealed record Grant(Role Role, TenantScope Tenant)
{
    private const int NameLengthMax = 254;

    /// <summary>The name appears in URLs, so it cannot be a dot segment (RFC 3986 §3.3).</summary>
    public static Refusal? CheckName(string name)
    {
        var hasValidLength = name.Length is > 0 and <= NameLengthMax;
        var isDotSegment = name is "." or "..";
        if (!hasValidLength || name != name.Trim() || name.Any(char.IsControl) || isDotSegment)
        {
            return Refusal.Invalid(
                "The name", $"Use 1 to {NameLengthMax} characters, no control characters, and no space at either end.");
        }

        return null;
    }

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
        var defaultRole = hasTenant ? Role.TenantAdministrator : Role.HostAdministrator;
        var parsed = role is null ? defaultRole : RoleText.Parse(role);
        if (parsed is not { } wanted)
        {
            return Refusal.Invalid("The role", $"Use {RoleText.Forms}.");
        }

        if (wanted > caller.Role)
        {
            return Refusal.Forbidden("You cannot grant a stronger role than your own.");
        }

        if (wanted == Role.HostAdministrator && hasTenant)
        {
            return Refusal.Invalid("The tenant", "A host administrator has no tenant.");
        }

        if (wanted == Role.TenantAdministrator && !hasTenant)
        {
            return Refusal.Invalid("The tenant", "Name the tenant of a tenant administrator.");
        }

        return new Grant(wanted, scope.Value);
    }
}
