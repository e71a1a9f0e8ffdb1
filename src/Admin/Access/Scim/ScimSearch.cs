using System.Globalization;
using MailCluster.Admin.Operations;
using MailCluster.Shared;
using MailCluster.Shared.Scim;
using MailCluster.Storage.Stores.Access.SingleSignOn;

namespace MailCluster.Admin.Access.Scim;

/// <summary>Turns the comparisons of a filter into one query. An unknown attribute gives null.</summary>
internal static class ScimSearch
{
    private const string Enterprise = "urn:ietf:params:scim:schemas:extension:enterprise:2.0:user:";

    public static async Task<ScimSelection?> OfUsersAsync(
        ScimRequest request, IReadOnlyList<ScimFilter> filter, CallerDirectory lookup)
    {
        var (tenant, parts) = (request.Tenant, new List<ScimSelection?>());
        foreach (var (attribute, value) in filter)
        {
            parts.Add(attribute.Replace(Enterprise, "", StringComparison.Ordinal) switch
            {
                "id" => ScimSelection.ById(tenant, IdOf(value)),
                "username" or "emails" or "emails.value" => ScimSelection.UserByAddress(
                    tenant, (await lookup.FindUserAsync(request.Caller, value, request.Cancel))?.Id.Value ?? 0),
                "externalid" => ScimSelection.ByExternalId(tenant, value),
                "displayname" => ScimSelection.UserByName(tenant, value),
                "active" when bool.TryParse(value, out var isActive) => ScimSelection.UserByState(tenant, isActive),
                "emails.type" => AllIfEqual(tenant, value, "work"),
                "emails.primary" => AllIfEqual(tenant, value, "true"),

                // Entra asks about the manager before it sets one. None is stored.
                "manager" or "manager.value" => ScimSelection.ByRow(tenant, 0),
                _ => null,
            });
        }

        return Join(tenant, parts);
    }

    public static ScimSelection? OfGroups(TenantId tenant, IReadOnlyList<ScimFilter> filter) =>
        Join(tenant, [.. filter.Select(term => term.Attribute switch
        {
            "id" => ScimSelection.ById(tenant, IdOf(term.Value)),
            "displayname" => ScimSelection.GroupByName(tenant, term.Value),
            "externalid" => ScimSelection.ByExternalId(tenant, term.Value),
            "members" or "members.value" => ScimSelection.GroupByMember(tenant, IdOf(term.Value)),
            _ => null,
        })]);

    private static ScimSelection? Join(TenantId tenant, List<ScimSelection?> parts) =>
        parts.Contains(null) ? null : parts.Aggregate(new ScimSelection(tenant), static (all, part) => all.And(part!));

    private static ScimSelection AllIfEqual(TenantId tenant, string value, string fixedValue) =>
        value.Equals(fixedValue, StringComparison.OrdinalIgnoreCase) ? new(tenant) : ScimSelection.ByRow(tenant, 0);

    /// <summary>No resource has the id 0.</summary>
    private static long IdOf(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var id) ? id : 0;
}
