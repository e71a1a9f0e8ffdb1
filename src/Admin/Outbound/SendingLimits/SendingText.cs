using MailCluster.Actors.Sending;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Outbound.Pools;
using MailCluster.Shared.Text;
using MailCluster.Shared.Translations;

namespace MailCluster.Admin.Outbound.SendingLimits;

/// <summary>Names the sending settings for people, and parses their values.</summary>
internal static class SendingText
{
    public const string Inherit = "inherit";

    private const int ConnectionsMax = 1000;

    private static readonly Dictionary<SendingSetting, (string Option, string Label)> s_names = new()
    {
        [SendingSetting.Pool] = ("--pool", "Source pool"),
        [SendingSetting.ForwardPool] = ("--forward-pool", "Source pool for forwarded mail"),
        [SendingSetting.UserPerHour] = ("--user-per-hour", "Recipients per user and hour"),
        [SendingSetting.UserPerDay] = ("--user-per-day", "Recipients per user and day"),
        [SendingSetting.TenantPerHour] = ("--tenant-per-hour", "Recipients per tenant and hour"),
        [SendingSetting.TenantPerDay] = ("--tenant-per-day", "Recipients per tenant and day"),
        [SendingSetting.ForwardPerHour] = ("--forward-per-hour", "Forwards and replies per user and hour"),
        [SendingSetting.ForwardPerDay] = ("--forward-per-day", "Forwards and replies per user and day"),
        [SendingSetting.AliasPerHour] = ("--alias-per-hour", "Alias recipients per tenant and hour"),
        [SendingSetting.AliasPerDay] = ("--alias-per-day", "Alias recipients per tenant and day"),
        [SendingSetting.TenantPerMinute] = ("--tenant-per-minute", "Messages per tenant and minute"),
        [SendingSetting.DestinationPerMinute] = ("--destination-per-minute", "Messages per destination and minute"),
        [SendingSetting.DestinationConnections] = ("--destination-connections", "Connections per destination"),
        [SendingSetting.HideClientAddress] = ("--hide-client-address", "Hide the client's address in Received"),
        [SendingSetting.ArcSealing] = ("--arc-sealing", "Seal forwarded mail with ARC"),
        [SendingSetting.ArcDomain] = ("--arc-domain", "Domain that seals forwarded mail"),
    };

    public static string Option(this SendingSetting setting) => s_names[setting].Option;

    public static string Label(this SendingSetting setting) => s_names[setting].Label;

    public static string Name(this SendingLevel level) => level.ToString().ToLowerInvariant();

    public static SendingSetting SettingOf(SendingValueView view) =>
        SendingSetting.All.First(setting => setting.Name == view.Name);

    /// <summary>Says which values a setting takes, besides "inherit".</summary>
    public static string Forms(this SendingSetting setting) => setting.Kind switch
    {
        SettingKind.Pool => "the name of a pool, or none",
        SettingKind.Switch => "on or off",
        SettingKind.Domain => "a hosted domain, or none",
        _ when setting == SendingSetting.DestinationConnections => $"a number from 1 to {ConnectionsMax}",
        _ => "a number of at least 1, or none",
    };

    /// <summary>Says for whom a setting can be stored, such as "the host or a tenant".</summary>
    public static string Owners(this SendingSetting setting) => string.Join(
        " or ", setting.Levels.Select(static level => level == SendingLevel.Host ? "the host" : $"a {level.Name()}"));

    /// <summary>Says where a value comes from.</summary>
    public static string Origin(SendingValueView view) => Origin(view, Language.English);

    public static string Origin(SendingValueView view, Language language) => view.IsSetByTenant
        ? language.Text(
            "{level}, set by the tenant (the host allows {limit})", language.Text(view.From),
            language.Text(view.Ceiling ?? ""))
        : language.Text(view.From == SendingLevel.Configuration.Name() ? "default" : view.From);

    /// <param name="value">The form that is stored, or null for "inherit".</param>
    public static bool TryParse(this SendingSetting setting, string text, out string? value)
    {
        text = text.Trim().ToLowerInvariant();
        value = null;
        if (text == Inherit)
        {
            return true;
        }

        var isConnections = setting == SendingSetting.DestinationConnections;
        value = setting.Kind switch
        {
            SettingKind.Switch => text is "on" or "true" or "yes" ? SendingSetting.On
                : text is "off" or "false" or "no" ? SendingSetting.Off : null,
            SettingKind.Limit =>
                !LimitText.TryNumber(text, isConnections ? ConnectionsMax : int.MaxValue, out var limit) ? null
                : limit != Shared.Mailboxes.MailboxLimits.None ? SendingSetting.TextOf((int)limit!)
                : isConnections ? null : SendingSetting.None,
            SettingKind.Domain => MailAddressText.DomainFault(text) is null ? DomainName.ToAscii(text) : null,
            _ => text == SendingSetting.None || PoolOperations.IsName(text) ? text : null,
        };
        return value is not null;
    }

    /// <summary>Returns a destination in its stored form, or null if it is neither a domain nor "*.domain".</summary>
    public static string? ParseDestination(string text)
    {
        text = text.Trim() is [.. var name, '.'] ? name : text.Trim();
        var prefix = text.StartsWith("*.", StringComparison.Ordinal) ? "*." : "";
        return MailAddressText.DomainFault(text[prefix.Length..]) is null
            ? prefix + DomainName.ToAscii(text[prefix.Length..]) : null;
    }
}
