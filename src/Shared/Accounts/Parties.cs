using MailCluster.Shared.Mailboxes;

namespace MailCluster.Shared.Accounts;

/// <summary>Who has set a value. The numbers are stored.</summary>
[Flags]
internal enum Party
{
    None = 0,
    Host = 1,
    Tenant = 2,

    /// <summary>The sync of the tenant's LDAP directory.</summary>
    Directory = 4,

    /// <summary>The tenant's identity provider, by SCIM.</summary>
    Provider = 8,

    /// <summary>The tenant or its provider. Version 0.7.0 and the file users.csv do not say which.</summary>
    Unrecorded = 16,
}

/// <summary>What one party has set at one level.</summary>
/// <param name="Value">A lower number is stricter, and a negative one is unlimited. Null means not set.</param>
internal readonly record struct PartyValue(Party Party, LimitLevel Level, long? Value)
{
    /// <summary>The value of a suspension, and of a switch that is off. Nothing is stricter.</summary>
    public const long Forbidden = 0;

    /// <summary>The value of a switch that is on.</summary>
    public const long Allowed = 1;

    public bool IsForbidden => Value == Forbidden;

    public long Allowance => Value is >= 0 and { } value ? value : long.MaxValue;

    public EffectiveLimit Limit => new(Value < 0 ? null : Value, Level);
}

/// <summary>Decides whose quota, retention time, switch or suspension applies (decision 85).</summary>
internal static class Parties
{
    /// <summary>
    /// Takes the most specific value of each party, and returns the strictest of these. Of equal ones, the earlier
    /// one wins. If nothing is set, the result has no party and is unlimited.
    /// </summary>
    /// <param name="values">The values of one party must be ordered from general to specific.</param>
    public static PartyValue Strictest(params ReadOnlySpan<PartyValue> values)
    {
        PartyValue strictest = default;
        var seen = Party.None;

        // Going backwards, the first value of a party is its most specific one.
        for (var index = values.Length - 1; index >= 0; index--)
        {
            var candidate = values[index];
            var isOverridden = (seen & candidate.Party) != Party.None;
            if (candidate.Value is null || isOverridden)
            {
                continue;
            }

            seen |= candidate.Party;
            if (candidate.Allowance <= strictest.Allowance)
            {
                strictest = candidate;
            }
        }

        return strictest;
    }

    public static Party[] Each(this Party parties) =>
        Array.FindAll(Enum.GetValues<Party>(), one => (parties & one) != 0);

    /// <summary>Returns the name of a single party in the API.</summary>
    public static string Name(this Party party) => party.ToString().ToLowerInvariant();
}
