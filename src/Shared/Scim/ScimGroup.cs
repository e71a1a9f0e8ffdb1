using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;

namespace MailCluster.Shared.Scim;

/// <summary>The attributes of a group that are stored (RFC 7643 §4.2).</summary>
internal sealed record ScimGroup(long Id, string? DisplayName, string? ExternalId)
{
    private const string MembersPath = "members";

    /// <summary>The id in this store. <see cref="Id"/> is the permanent one.</summary>
    public long Row { get; init; }

    /// <summary>The permanent ids of the members.</summary>
    public ImmutableSortedSet<long> Members { get; init; } = [];

    /// <summary>Applies all changes or none. Adding a member again, or removing a non-member, has no effect.</summary>
    public ScimError? TryApply(IEnumerable<ScimChange> changes, out ScimGroup changed)
    {
        changed = this;
        foreach (var change in changes)
        {
            var fault = change.TryText(out var text);
            var (next, error) = change.Path switch
            {
                "displayname" => (changed with { DisplayName = text }, fault),
                "externalid" => (changed with { ExternalId = text }, fault),
                _ when change.Path.StartsWith(MembersPath, StringComparison.Ordinal) => changed.WithMembers(change),
                _ => (changed, null),
            };
            if (error is not null)
            {
                return error;
            }

            changed = next;
        }

        return changed.DisplayName is null ? ScimError.Value("A group needs a displayName.") : null;
    }

    private static long? IdOf(string? text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var id) ? id : null;

    /// <summary>Okta names the member to remove in the path, and Entra in the value.</summary>
    private (ScimGroup, ScimError?) WithMembers(ScimChange change)
    {
        if (change.Path != MembersPath)
        {
            return change.Verb == ScimVerb.Remove && change.Path[MembersPath.Length..] is ['[', .. var inner, ']']
                && ScimFilter.Parse(inner) is { Attribute: "value" } filter
                ? (this with { Members = Members.Remove(IdOf(filter.Value) ?? 0) }, null)
                : (this, new(400, "invalidPath", "Use the path members, or members[value eq \"ID\"] to remove one."));
        }

        if (change.Value.ValueKind is JsonValueKind.Undefined or JsonValueKind.Null)
        {
            return (change.Verb == ScimVerb.Add ? this : this with { Members = [] }, null);
        }

        JsonElement[] items =
            change.Value.ValueKind == JsonValueKind.Array ? [.. change.Value.EnumerateArray()] : [change.Value];
        var ids = Array.ConvertAll(items, static item => IdOf(ScimChange.TextOf(ScimChange.Member(item, "value"))));
        var members = change.Verb switch
        {
            ScimVerb.Add => Members.Union(ids.OfType<long>()),
            ScimVerb.Remove => Members.Except(ids.OfType<long>()),
            _ => [.. ids.OfType<long>()],
        };
        return (this with { Members = members }, change.Verb != ScimVerb.Remove && ids.Contains(null)
            ? ScimError.Value("The value of each member must be the id of a user.") : null);
    }
}
