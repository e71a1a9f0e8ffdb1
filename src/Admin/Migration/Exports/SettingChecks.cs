using System.Globalization;
using System.Text.Json;
using MailCluster.Actors.Accounts.Foreign;
using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Sending;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Accounts.AutoReplies;
using MailCluster.Admin.Accounts.Ldap;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Outbound.Dkim;
using MailCluster.Admin.Outbound.SendingLimits;
using MailCluster.Admin.Sharing.Groups;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Sharing;
using MailCluster.Shared.Sieve;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Domains;

namespace MailCluster.Admin.Migration.Exports;

/// <summary>
/// Checks the imported values that have a syntax of their own, with the code that reads them later. Their types and
/// ranges have already been checked against the declarations.
/// </summary>
internal static class SettingChecks
{
    public static string? FindProblem(DeclaredTable table, SavedRow row)
    {
        const string Invalid = "the value is not valid";
        try
        {
            return IsValid(table, row) ? null : Invalid;
        }
        catch (Exception fault) when (fault is JsonException or ArgumentException or OverflowException)
        {
            return Invalid;
        }
    }

    private static bool IsValid(DeclaredTable table, SavedRow row)
    {
        return table.Name switch
        {
            "auto_reply" => ReplyOperations.Check(
                new(row["text"], row["subject"]) { TimeZone = row.GetValueOrDefault("time_zone") }) is null
                && ReplyOperations.CheckHtml(row["text"], row.GetValueOrDefault("html")) is null,
            "user_sender" or "tenant_sender" => SenderPattern.Normalize(row["pattern"]) == row["pattern"],
            "annotation" => Annotation.Normalize(row["name"], isPrefix: false) == row["name"]
                && Annotation.IsWritable(row["name"], isOfServer: row["folder"].Length == 0),
            "tenant_archive" => MailAddressText.TrySplitNew(row["address"], false, out _, out _, out _),
            FileSettings.Scripts => SieveScript.IsName(row["name"]),
            FileSettings.AliasTargets => RecipientRoutes.PathOf(row["target"]) is not null
                && (!row.TryGetValue("local_part", out var alias) || MailAddressText.LocalPartFault(alias) is null),
            "send_as" or "recovery_address" => MailAddressText.TrySplit(row["address"], out _, out _, out _),
            "account_sending" => IsSending(SendingLevel.User, row["name"], row["value"]),
            "tenant_sending" => IsSending(SendingLevel.Tenant, row["name"], row["value"]),
            "domain_setting" => IsOfDomain(row["name"], row["value"])
                && (row["name"] == DomainSettingStore.DkimRotationDays || !row.ContainsKey("due")),
            "login_name" => LoginNameText.Fold(row["name"]) == row["name"],
            "domain_claim" => MailAddressText.DomainFault(row["name"]) is null,
            "administrator" or "api_token" =>
                Operations.Grant.CheckName(row["name"]) is null && row["folded"] == Folded.Tenant(row["name"]),
            "tenant_directory" => DirectorySettings.Parse(row["settings"]) is not null,
            "user_group" => GroupText.IsName(row["name"]) && row["folded"] == Folded.Person(row["name"]),
            "group_address" => MailAddressText.TrySplitNew($"{row["local_part"]}@a.test", false, out _, out _, out _)
                && row["folded"] == Folded.LocalPart(row["local_part"]) && row["folded"] != AddressName.Postmaster,
            "share" => Enum.Parse<ShareKind>(row["kind"]) == ShareKind.Mailbox ? row["name"].Length == 0
                : row["name"].Length > 0 && !Enum.Parse<AccessRights>(row["rights"]).Has(AccessRights.SendAs),
            _ when Declares("stored_key") => ArePasswords(row),
            _ when Declares("display_name") => PersonName.IsValid(row.GetValueOrDefault("display_name", "")),
            _ when Declares("suspended_by") =>
                !Enum.Parse<Party>(row.GetValueOrDefault("suspended_by", "0")).HasFlag(Party.Host),
            _ when Declares("own_retention_days") => row.GetValueOrDefault("own_retention_days") != "0",
            _ when Declares("retention_days") =>
                row.GetValueOrDefault("retention_days") != "0" && row.GetValueOrDefault("warning_percent") != "0",
            _ => true,
        };

        bool Declares(string name) => table.Columns.Any(column => column.Name == name);
    }

    private static bool IsSending(SendingLevel level, string name, string value) => SendingSetting.All.Any(
        setting => (name == setting.Name || name == setting.TenantsName) && setting.Levels.Contains(level)
            && setting.TryParse(value, out var parsed) && parsed == value);

    private static bool IsOfDomain(string name, string value) => name switch
    {
        "dkim_algorithms" => DkimOperations.Check(new(value.Split(','), null)) is null,
        DomainSettingStore.DkimRotationDays => int.TryParse(value, CultureInfo.InvariantCulture, out var days)
            && DkimOperations.Check(new(null, days)) is null,
        "mta_sts_mode" => value is "testing" or "enforce" or "none",
        "relay" => value.Split(' ').Length > 2 && RelayTarget.FromStored(value).Stored == value,
        DomainSettingStore.RelayTrust => value.Split(' ') is { Length: <= TrustedServers.NetworksMax } networks
            && networks.All(static text => TrustedServers.Parse(text) is not null),
        RoutingStore.OfHost or RoutingStore.OfTenant =>
            RoutingChoices.Parse(value) is not (null or DomainRouting.Local),
        RoutingStore.Initial => RoutingChoices.Parse(value) is not null,
        RoutingStore.Gateway => value.Split(' ') is { Length: <= GatewayNetworks.NetworksMax } networks
            && networks.All(static text => GatewayNetworks.Parse(text) is not null),
        _ => IsSending(SendingLevel.Domain, name, value),
    };

    private static bool ArePasswords(SavedRow row) =>
        row.ContainsKey("stored_key") == row.ContainsKey("server_key")
        && (!(row.ContainsKey("stored_key") || row.ContainsKey("app_passwords"))
            || (row.ContainsKey("salt") && row.ContainsKey("iterations")))
        && (!row.TryGetValue("foreign_hash", out var hash) || ForeignPassword.Parse(hash, out _) is not null)
        && (!row.TryGetValue("app_passwords", out var json) || SavedAppPasswords.IsValid(json));
}
