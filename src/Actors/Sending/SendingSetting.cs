using System.Collections.Immutable;
using System.Globalization;

namespace MailCluster.Actors.Sending;

/// <summary>Where a sending setting has its value from. A later level overrides an earlier one.</summary>
internal enum SendingLevel
{
    Configuration,
    Host,
    Tenant,
    Domain,
    User,
    Destination,

    /// <summary>A tenant's plan ranks just before Tenant, and a user's plan just before User.</summary>
    Plan,
}

internal enum SettingKind
{
    /// <summary>The name of a source pool, or "none" for the node's default address.</summary>
    Pool,

    /// <summary>A positive number, or "none" for no limit.</summary>
    Limit,

    /// <summary>"on" or "off".</summary>
    Switch,

    /// <summary>A hosted domain with A-labels, or "none".</summary>
    Domain,
}

/// <summary>The stored values of one level, by name. Null if it has none.</summary>
internal readonly record struct SendingLayer(SendingLevel Level, IReadOnlyDictionary<string, string>? Values);

/// <summary>The value that is in effect.</summary>
/// <param name="IsTenants">The value is a limit that the tenant has lowered.</param>
/// <param name="Ceiling">The value that would be in effect without the tenant's own limits.</param>
internal readonly record struct SendingValue(string Text, SendingLevel From, bool IsTenants, string Ceiling)
{
    /// <summary>The limit, or 0 for no limit.</summary>
    public int Number => SendingSetting.NumberOf(Text);

    public bool IsOn => Text == SendingSetting.On;

    /// <summary>The name of the pool or domain, or null for "none".</summary>
    public string? Name => Text == SendingSetting.None ? null : Text;
}

/// <summary>One setting of outgoing mail. The name is stored, and is also the field's name in the API.</summary>
/// <param name="Levels">The levels at which it can be stored.</param>
internal sealed record SendingSetting(string Name, SettingKind Kind, params SendingLevel[] Levels)
{
    public const string None = "none";
    public const string On = "on";
    public const string Off = "off";

    /// <summary>Marks the values that a tenant's or a user's layer has from its plan.</summary>
    public const string PlanPrefix = "plan.";

    public static readonly SendingSetting Pool =
        new("pool", SettingKind.Pool, SendingLevel.Host, SendingLevel.Tenant, SendingLevel.Domain);

    public static readonly SendingSetting ForwardPool = new("forwardPool", SettingKind.Pool, Pool.Levels);

    public static readonly SendingSetting UserPerHour =
        new("userRecipientsPerHour", SettingKind.Limit, SendingLevel.Host, SendingLevel.Tenant, SendingLevel.User);

    public static readonly SendingSetting UserPerDay =
        new("userRecipientsPerDay", SettingKind.Limit, UserPerHour.Levels);

    public static readonly SendingSetting TenantPerHour =
        new("tenantRecipientsPerHour", SettingKind.Limit, SendingLevel.Host, SendingLevel.Tenant);

    public static readonly SendingSetting TenantPerDay =
        new("tenantRecipientsPerDay", SettingKind.Limit, TenantPerHour.Levels);

    public static readonly SendingSetting ForwardPerHour =
        new("forwardRecipientsPerHour", SettingKind.Limit, UserPerHour.Levels);

    public static readonly SendingSetting ForwardPerDay =
        new("forwardRecipientsPerDay", SettingKind.Limit, UserPerHour.Levels);

    public static readonly SendingSetting AliasPerHour =
        new("aliasRecipientsPerHour", SettingKind.Limit, TenantPerHour.Levels);

    public static readonly SendingSetting AliasPerDay =
        new("aliasRecipientsPerDay", SettingKind.Limit, TenantPerHour.Levels);

    public static readonly SendingSetting TenantPerMinute =
        new("tenantMessagesPerMinute", SettingKind.Limit, TenantPerHour.Levels);

    public static readonly SendingSetting DestinationPerMinute =
        new("destinationMessagesPerMinute", SettingKind.Limit, SendingLevel.Host, SendingLevel.Destination);

    public static readonly SendingSetting DestinationConnections =
        new("destinationConnections", SettingKind.Limit, DestinationPerMinute.Levels);

    public static readonly SendingSetting HideClientAddress =
        new("hideClientAddress", SettingKind.Switch, SendingLevel.Host, SendingLevel.Tenant);

    public static readonly SendingSetting ArcSealing = new("arcSealing", SettingKind.Switch, HideClientAddress.Levels);

    public static readonly SendingSetting ArcDomain = new("arcDomain", SettingKind.Domain, SendingLevel.Host);

    public static readonly ImmutableArray<SendingSetting> All =
    [
        Pool, ForwardPool, UserPerHour, UserPerDay, TenantPerHour, TenantPerDay, ForwardPerHour, ForwardPerDay,
        AliasPerHour, AliasPerDay, TenantPerMinute, DestinationPerMinute, DestinationConnections, HideClientAddress,
        ArcSealing, ArcDomain,
    ];

    /// <summary>
    /// The name under which a tenant's own limit is stored. It is kept beside the host's, so that the tenant can
    /// neither replace nor remove the host's.
    /// </summary>
    public string TenantsName { get; } = $"tenant.{Name}";

    public bool IsForPlans => Kind is SettingKind.Limit or SettingKind.Pool && Levels.Contains(SendingLevel.Tenant);

    private string PlansName { get; } = PlanPrefix + Name;

    /// <summary>Returns a limit, or 0 for "none".</summary>
    public static int NumberOf(string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : 0;

    public static string TextOf(int limit) => limit == 0 ? None : limit.ToString(CultureInfo.InvariantCulture);

    /// <summary>"none" exceeds every number, and nothing exceeds "none".</summary>
    public static bool Exceeds(string limit, string ceiling)
    {
        var max = NumberOf(ceiling);
        if (max == 0)
        {
            return false;
        }

        var number = NumberOf(limit);
        return number == 0 || number > max;
    }

    /// <summary>
    /// Returns the value of the most specific level that has one. A tenant's limit counts only while it does not
    /// exceed the host's. The host's exception for a user lifts the tenant's default, unlike with quotas. The user's
    /// plan does not.
    /// </summary>
    /// <param name="layers">From the most general to the most specific.</param>
    public SendingValue Resolve(params ReadOnlySpan<SendingLayer> layers)
    {
        var ofHost = new SendingValue(None, SendingLevel.Configuration, IsTenants: false, None);
        (string Text, SendingLevel Level)? ofTenant = null;
        foreach (var (level, values) in layers)
        {
            if (values is null)
            {
                continue;
            }

            if (values.TryGetValue(Name, out var text))
            {
                ofHost = new(text, level, IsTenants: false, text);

                // The tenant's limit from a more general level no longer counts.
                ofTenant = null;
            }
            else if (values.TryGetValue(PlansName, out var planned) && Levels.Contains(level))
            {
                ofHost = new(planned, SendingLevel.Plan, IsTenants: false, planned);
            }

            if (values.TryGetValue(TenantsName, out var own))
            {
                ofTenant = (own, level);
            }
        }

        if (ofTenant is not { } lower || Exceeds(lower.Text, ofHost.Text))
        {
            return ofHost;
        }

        return new(lower.Text, lower.Level, IsTenants: true, ofHost.Text);
    }
}
