namespace MailCluster.Frontend.Reload;

/// <summary>Lists the settings that <see cref="RunningSettings"/> applies to a running node.</summary>
internal static class ReloadableKeys
{
    /// <summary>The longest key that matches decides. Each key includes the keys below it.</summary>
    private static readonly (string Key, bool Reloads)[] Keys =
    [
        ("Smtp.Bindings[]", true),
        ("Smtp.Bindings[].Name", false),
        ("Smtp.Bindings[].Role", false),
        ("Smtp.Bindings[].Endpoint", false),
        ("Smtp.Bindings[].Tls", false),
        ("Smtp.Bindings[].ProxyProtocolFrom", false),
        ("Smtp.Bindings[].AuthMechanisms", false),
        ("Smtp.DnsLists", true),
        ("Smtp.Greylisting", true),
        ("Outbound.Routes", true),
        ("Outbound.MaxConnectionsPerDomain", true),
        ("Outbound.MaxMessagesPerDomainAndMinute", true),
        ("Outbound.MaxMessagesPerTenantAndMinute", true),
        ("Outbound.MaxRecipientsPerUserAndHour", true),
        ("Outbound.MaxRecipientsPerUserAndDay", true),
        ("Outbound.HideClientAddress", true),
        ("Outbound.ArcSealing", true),
        .. AccessProtocol("Pop3"),
        .. AccessProtocol("Imap"),
        .. AccessProtocol("Sieve"),
        ("Accounts.MaxLogonFailuresPerSource", true),
        ("Accounts.MaxLogonFailuresPerUser", true),
        ("Accounts.MaxLogonDelay", true),
        ("Quota.StorageOctets", true),
        ("Quota.WarningPercent", true),
        ("Quota.OverQuotaReply", true),
        ("Log.Level", true),
        ("Log.Format", true),
        ("Log.Messages", true),
        ("Log.SlowCommands", true),
    ];

    /// <param name="definition">A key as in <see cref="Options.OptionDefinition.Key"/>, in any letter case.</param>
    public static bool Includes(string definition) => Keys
        .Where(entry => definition.StartsWith(entry.Key, StringComparison.OrdinalIgnoreCase)
            && (definition.Length == entry.Key.Length || definition[entry.Key.Length] is '.' or '['))
        .OrderBy(static entry => entry.Key.Length).LastOrDefault().Reloads;

    private static (string, bool)[] AccessProtocol(string section) =>
        [(section, true), ($"{section}.Bindings", false), ($"{section}.AuthMechanisms", false)];
}
