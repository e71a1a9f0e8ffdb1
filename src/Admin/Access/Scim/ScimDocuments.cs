using System.Globalization;
using System.Text.Json.Nodes;
using MailCluster.Shared.Scim;

namespace MailCluster.Admin.Access.Scim;

/// <summary>Writes the JSON of resources, lists, errors and discovery (RFC 7643).</summary>
internal static class ScimDocuments
{
    private const string Core = "urn:ietf:params:scim:schemas:core:2.0:";
    private const string Messages = "urn:ietf:params:scim:api:messages:2.0:";

    private static readonly string[] s_types = ["User", "Group"];

    public static JsonObject Error(ScimError error) => WithoutNulls(new()
    {
        ["schemas"] = new JsonArray(Messages + "Error"),
        ["status"] = Text(error.Status),
        ["scimType"] = error.Type,
        ["detail"] = error.Detail,
    });

    public static JsonObject List(long total, long startIndex, IEnumerable<JsonObject> page)
    {
        var resources = new JsonArray([.. page]);
        return new()
        {
            ["schemas"] = new JsonArray(Messages + "ListResponse"),
            ["totalResults"] = total,
            ["startIndex"] = startIndex,
            ["itemsPerPage"] = resources.Count,
            ["Resources"] = resources,
        };
    }

    public static string LocationOf(ScimRequest request, string type, long id) =>
        $"{request.BaseUrl}/{type}s/{Text(id)}";

    public static JsonObject User(ScimRequest request, ScimUser user) => Resource(request, "User", user.Id, new()
    {
        ["externalId"] = user.ExternalId,
        ["userName"] = user.UserName,
        ["displayName"] = user.DisplayName,
        ["name"] = (user.DisplayName ?? user.GivenName ?? user.FamilyName) is null ? null : WithoutNulls(new()
        {
            ["formatted"] = user.DisplayName, ["givenName"] = user.GivenName, ["familyName"] = user.FamilyName,
        }),
        ["emails"] = new JsonArray(new JsonObject { ["value"] = user.UserName, ["type"] = "work", ["primary"] = true }),
        ["active"] = user.IsActive,
    });

    public static JsonObject Group(ScimRequest request, ScimGroup group) => Resource(request, "Group", group.Id, new()
    {
        ["externalId"] = group.ExternalId,
        ["displayName"] = group.DisplayName,
        ["members"] = new JsonArray([.. group.Members.Select(static id => new JsonObject { ["value"] = Text(id) })]),
    });

    public static JsonObject Configuration() => new()
    {
        ["schemas"] = new JsonArray(Core + "ServiceProviderConfig"),
        ["patch"] = new JsonObject { ["supported"] = true },
        ["bulk"] = new JsonObject { ["supported"] = false, ["maxOperations"] = 0, ["maxPayloadSize"] = 0 },
        ["filter"] = new JsonObject { ["supported"] = true, ["maxResults"] = ScimRequest.PageMax },
        ["changePassword"] = new JsonObject { ["supported"] = false },
        ["sort"] = new JsonObject { ["supported"] = false },
        ["etag"] = new JsonObject { ["supported"] = false },
        ["authenticationSchemes"] = new JsonArray(new JsonObject
        {
            ["type"] = "oauthbearertoken", ["name"] = "Bearer token", ["description"] = "An API token of the tenant",
        }),
    };

    public static IEnumerable<JsonObject> ResourceTypes() => s_types.Select(static type => new JsonObject
    {
        ["schemas"] = new JsonArray(Core + "ResourceType"),
        ["id"] = type,
        ["name"] = type,
        ["endpoint"] = $"/{type}s",
        ["schema"] = Core + type,
    });

    public static IEnumerable<JsonObject> Schemas() =>
    [
        Schema(
            "User", Attribute("userName", isKey: true), Attribute("displayName"), Attribute("active", "boolean"),
            Complex("name", Attribute("formatted"), Attribute("givenName"), Attribute("familyName")),
            Complex("emails", Attribute("value"), Attribute("type"), Attribute("primary", "boolean"))),
        Schema("Group", Attribute("displayName", isKey: true), Complex("members", Attribute("value"))),
    ];

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);

    private static JsonObject Resource(ScimRequest request, string type, long id, JsonObject attributes)
    {
        attributes.Insert(0, "schemas", new JsonArray(Core + type));
        attributes.Insert(1, "id", Text(id));
        attributes["meta"] = new JsonObject { ["resourceType"] = type, ["location"] = LocationOf(request, type, id) };
        return WithoutNulls(attributes, request.Wants);
    }

    private static JsonObject WithoutNulls(JsonObject members, Func<string, bool>? isWanted = null)
    {
        var unwanted = members.Where(one => one.Value is null || isWanted?.Invoke(one.Key) == false).ToList();
        foreach (var (name, _) in unwanted)
        {
            _ = members.Remove(name);
        }

        return members;
    }

    private static JsonObject Schema(string type, params JsonNode[] attributes) => new()
    {
        ["schemas"] = new JsonArray(Core + "Schema"),
        ["id"] = Core + type,
        ["name"] = type,
        ["attributes"] = new JsonArray(attributes),
    };

    private static JsonObject Attribute(string name, string type = "string", bool isKey = false) => new()
    {
        ["name"] = name,
        ["type"] = type,
        ["multiValued"] = name is "emails" or "members",
        ["required"] = isKey,
        ["caseExact"] = false,
        ["mutability"] = name == "emails" ? "readOnly" : "readWrite",
        ["returned"] = "default",
        ["uniqueness"] = isKey ? "server" : "none",
    };

    private static JsonObject Complex(string name, params JsonNode[] parts)
    {
        var attribute = Attribute(name, "complex");
        attribute["subAttributes"] = new JsonArray(parts);
        return attribute;
    }
}
