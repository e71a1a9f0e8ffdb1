using MailCluster.Shared.Tokens;

namespace MailCluster.Shared.Scim;

/// <summary>The attributes of a user that are stored (RFC 7643 §4.1). All others are ignored.</summary>
/// <param name="UserName">The user's address.</param>
internal sealed record ScimUser(long Id, string? UserName, bool IsActive)
{
    public string? ExternalId { get; init; }

    public string? DisplayName { get; init; }

    public string? GivenName { get; init; }

    public string? FamilyName { get; init; }

    private string? WholeName => $"{GivenName} {FamilyName}".Trim() is { Length: > 0 } name ? name : null;

    /// <summary>The display name follows the other names unless it was chosen.</summary>
    /// <param name="changed">After an error it has the valid changes, so that a leaver can still be suspended.</param>
    /// <returns>The first error, or null.</returns>
    public ScimError? TryApply(IEnumerable<ScimChange> changes, out ScimUser changed)
    {
        (changed, var isNameChosen) = (this, false);
        (ScimError? first, string? formatted) = (null, null);
        foreach (var change in changes)
        {
            var fault = change.TryText(out var text);
            var flag = change.Clears ? changed.IsActive : JsonText.FlagOf(change.Scalar);
            var (next, error) = change.Path switch
            {
                "active" => (changed with { IsActive = flag ?? false },
                    flag is null ? ScimError.Value("The value of active must be true or false.") : null),
                "username" => (changed with { UserName = IsDeletedName(text) ? UserName : text }, fault),
                "externalid" => (changed with { ExternalId = text }, fault),
                "displayname" => (changed with { DisplayName = text }, fault),
                "name.formatted" => (changed, fault),
                "name.givenname" => (changed with { GivenName = text }, fault),
                "name.familyname" => (changed with { FamilyName = text }, fault),
                "name" when change.Clears => (changed with { GivenName = null, FamilyName = null }, null),
                _ => (changed, null),
            };
            (changed, first) = (error is null ? next : changed, first ?? error);
            isNameChosen |= change.Path == "displayname" && text is not null;
            formatted = change.Path == "name.formatted" ? text : formatted;
        }

        if (!isNameChosen && (changed.DisplayName ?? WholeName) == WholeName)
        {
            changed = changed with { DisplayName = formatted ?? changed.WholeName };
        }

        return first
            ?? (changed.UserName is null ? ScimError.Value("A user needs a userName, which is the address.") : null);
    }

    /// <summary>Entra puts a deleted user's object id before the name. That is no rename.</summary>
    private bool IsDeletedName(string? name) => name is { Length: > 32 } && name[..32].All(char.IsAsciiHexDigit)
        && name[32..].Equals(UserName, StringComparison.OrdinalIgnoreCase);
}
