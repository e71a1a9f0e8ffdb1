using MailCluster.Frontend.Tests.Admin;

namespace MailCluster.Frontend.Tests.Calendars.Collections;

/// <summary>The rows of <see cref="RoleTable"/> for the tenant's address book and for hidden shares.</summary>
internal static class HomeRoles
{
    public const string Off = """{"enabled":false}""";

    public static RoleRow[] Rows { get; } =
    [
        new("GET tenants/{name}/address-book", Who.ReadTenant) { Path = "tenants/{tenant}/address-book" },
        new("PUT tenants/{name}/address-book", Who.ChangeTenant, "tenant.address-book", Off)
        {
            Path = "tenants/{tenant}/address-book",
        },

        // Only a client can hide a share. HomeSuite checks the audit entry.
        new("DELETE users/{address}/hidden-collections", Who.ChangeMailbox),
    ];
}
