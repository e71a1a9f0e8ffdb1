using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Shared.Accounts;

namespace MailCluster.Admin.Terms.Switches;

/// <summary>A switch with its name in requests and commands, and its title in the console.</summary>
internal sealed record NamedSwitch(UserSwitches Bit, string Name, string Title)
{
    public const string Import = "import";

    /// <summary>The import stays last, because a view leaves it out on a host without imports.</summary>
    public static readonly NamedSwitch[] All =
    [
        new(UserSwitches.Imap, "imap", "IMAP"),
        new(UserSwitches.Pop3, "pop3", "POP3"),
        new(UserSwitches.Smtp, "smtp", "SMTP login"),
        new(UserSwitches.Sieve, "sieve", "ManageSieve"),
        new(UserSwitches.Dav, "dav", "CalDAV and CardDAV"),
        new(UserSwitches.Sending, "sending", "Sending mail"),
        new(UserSwitches.OutsideForwarding, "outside-forwarding", "Forwarding to outside addresses"),
        new(UserSwitches.Sharing, "sharing", "Sharing folders, calendars and address books"),
        new(UserSwitches.Visible, "visible", "Visible to other users"),
        new(UserSwitches.Jmap, "jmap", "JMAP"),
        new(UserSwitches.Import, Import, "Importing old mail"),
    ];
}

internal sealed record SwitchView(
    string Name,
    [property: Description("on, off or default: the stricter of both parties' settings")] string Setting,
    [property: Description("Whether both the host and the tenant allow it")] bool IsOn,
    [property: Description("For a user, the tenant's setting. For a tenant, its plan's")] bool IsOnByDefault,
    [property: Description("The host's setting: on, off or default")] string? Host = null,
    [property: Description("The tenant's setting: on, off or default")] string? Tenant = null,
    [property: Description("Who has turned it off, here or by default: host, tenant or both")]
    IReadOnlyList<string>? OffBy = null)
{
    /// <summary>Returns a text such as "by the host", or null if the switch is on.</summary>
    public string? Describe() => OffBy is [_, ..] ? $"by the {string.Join(" and the ", OffBy)}" : null;
}

internal sealed record SwitchesView(IReadOnlyList<SwitchView> Items);

/// <summary>Switches that no list names stay as they are.</summary>
internal sealed record SwitchChange(
    [property: Description(
        "The switches to turn on: imap, pop3, smtp, sieve, dav, sending, outside-forwarding, sharing, visible, jmap, "
        + "import")]
    IReadOnlyList<string>? On = null,
    [property: Description("The switches to turn off")] IReadOnlyList<string>? Off = null,
    [property: Description("The switches that follow the default again")] IReadOnlyList<string>? Default = null)
{
    /// <summary>A form sends every switch, and its "default" removes only the caller's own setting.</summary>
    internal bool IsForm { get; init; }

    /// <param name="settingOf">Returns "on", "off" or "default" for a name. Anything else changes nothing.</param>
    public static SwitchChange From(Func<string, string?> settingOf)
    {
        var names = NamedSwitch.All.Select(static one => one.Name).ToLookup(settingOf);
        return new([.. names["on"]], [.. names["off"]], [.. names["default"]]);
    }

    public static SwitchChange FromForm(Func<string, string?> settingOf) => From(settingOf) with { IsForm = true };

    public bool? SettingOf(string name)
    {
        if (On?.Contains(name) == true)
        {
            return true;
        }

        if (Off?.Contains(name) == true)
        {
            return false;
        }

        return null;
    }

    public string[] Names() => [.. On ?? [], .. Off ?? [], .. Default ?? []];
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(SwitchesView))]
[JsonSerializable(typeof(SwitchChange))]
internal sealed partial class SwitchJson : JsonSerializerContext;
