using MailCluster.Shared.Tokens;

namespace MailCluster.Shared.Scim;

/// <summary>The attributes of a user that are stored (RFC 7643 §4.1). All others are ignored.</summary>
/// <param name="Id">The permanent id.</param>
/// <param name="UserName">The user's address.</param>
internal sealed record ScimUser(long Id, string? UserName, bool IsActive)
{
    public AccountId Account { get; init; }

    /// <summary>Some party has suspended the user. <see cref="IsActive"/> is only the provider's value.</summary>
    public bool IsSuspended { get; init; }

    /// <summary>The provider has deleted the person, so a search for the name means somebody else.</summary>
    public bool IsNameReleased { get; init; }

    public string? ExternalId { get; init; }

    public string? DisplayName { get; init; }

    public string? GivenName { get; init; }

    public string? FamilyName { get; init; }

    private string? WholeName => $"{GivenName} {FamilyName}".Trim() is { Length: > 0 } name ? name : null;

    /// <summary>Returns the last valid value that the changes give "active", or null.</summary>
    public static bool? ActiveIn(IEnumerable<ScimChange> changes) => changes
        .Where(static change => change is { Path: "active", Clears: false })
        .Select(static change => JsonText.FlagOf(change.Scalar)).LastOrDefault(static flag => flag is not null);

    /// <summary>
    /// Applies PUT or PATCH to a stored user. A leaver keeps the external id, because a provider that sends another one
    /// has taken the leaver for a newcomer of the same name.
    /// </summary>
    public ScimError? TryChange(IEnumerable<ScimChange> changes, bool isWhole, out ScimUser changed)
    {
        var start = isWhole ? this with { ExternalId = null, DisplayName = null, GivenName = null, FamilyName = null }
            : this;
        var error = start.TryApply(changes, out changed);
        changed = changed with
        {
            ExternalId = changed.ExternalId ?? (IsSuspended || !changed.IsActive ? ExternalId : null),
            IsNameReleased = changed.IsNameReleased && (IsActive || !changed.IsActive),
        };
        return error ?? (!IsSuspended || ExternalId is null || changed.ExternalId == ExternalId ? null
            : RefuseNamesake());
    }

    public ScimError RefuseNamesake() => new(
        409, "uniqueness",
        $"{UserName} is a suspended user with another externalId. For a new person, rename or remove that user. "
        + "For the same person, run \"sso unlink\".");

    /// <summary>The display name follows the other names unless it was chosen.</summary>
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
                "username" when IsDeletedName(text) => (changed with { IsNameReleased = true }, fault),
                "username" => (changed with { UserName = text, IsNameReleased = false }, fault),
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
