using System.Collections.Immutable;
using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MailCluster.Admin.Accounts.Ldap;

/// <summary>A tenant's directory, without its secrets. This is also the stored form.</summary>
internal sealed record DirectorySettings(
    [property: Description("Empty if the SRV records of the domain name the servers")] ImmutableArray<string> Servers,
    [property: Description("The directory's DNS domain")] string Domain,
    [property: Description("The search base, or null if it follows from the domain")] string? BaseDn,
    [property: Description("Null for anonymous searches")] string? BindDn,
    [property: Description("PEM, or null for the system's CAs")] string? CaCertificates,
    [property: Description("Null for the default of the kind of server")] string? UserFilter,
    [property: Description("Null for the default of the kind of server")] string? GroupFilter,
    string MailAttribute,
    ImmutableArray<string> AliasAttributes,
    [property: Description("0 if there is no schedule")] int IntervalSeconds,
    [property: Description($"Null means {SyncLimits.DefaultText}")] int? SuspendLimit,
    bool KeepLocalUsers,
    [property: Description("Null if the attribute with the permanent id is detected")] string? IdAttribute = null,
    [property: Description("PEM, without the key; or null")] string? ClientCertificate = null)
{
    public string SearchBase => BaseDn ?? Remote.Ldap.DistinguishedName.OfDomain(Domain);

    [JsonIgnore]
    public TimeSpan? Interval => IntervalSeconds > 0 ? TimeSpan.FromSeconds(IntervalSeconds) : null;

    public static DirectorySettings Parse(string json) =>
        JsonSerializer.Deserialize(json, DirectoryJson.Default.DirectorySettings)!;
}

/// <summary>A null field keeps its value. An empty text or list restores the default.</summary>
internal sealed record DirectoryRequest(
    [property: Description("ldaps://host[:port], or ldap://host[:port] for StartTLS. Default: from SRV records")]
    IReadOnlyList<string>? Servers = null,
    [property: Description("The directory's DNS domain. Default: the tenant's domain")] string? Domain = null,
    [property: Description("The search base. Default: derived from the domain (RFC 2247)")] string? BaseDn = null,
    [property: Description("The account that searches. Default: anonymous")] string? BindDn = null,
    string? BindPassword = null,
    [property: Description("The CAs to trust, as PEM. Default: the system's")] string? CaCertificates = null,
    [property: Description("A filter (RFC 4515) that selects the users")] string? UserFilter = null,
    [property: Description("A filter (RFC 4515) that selects the groups")] string? GroupFilter = null,
    [property: Description("The attribute with a user's address. Default: mail")] string? MailAttribute = null,
    [property: Description("The attributes with further addresses")] IReadOnlyList<string>? AliasAttributes = null,
    [property: Description("The time between syncs, such as 15m (the default), or off")] string? Interval = null,
    [property: Description("How many users one sync may suspend without asking; -1 restores the default")]
    int? SuspendLimit = null,
    [property: Description("Skips entries whose address belongs to a local user, instead of linking the two")]
    bool? KeepLocalUsers = null,
    [property: Description("The attribute with a user's permanent id. Default: detected")] string? IdAttribute = null,
    [property: Description("The certificate to offer to the servers, and its chain, as PEM. Default: none")]
    string? ClientCertificate = null,
    [property: Description("Its private key, as PEM without encryption")] string? ClientKey = null);

internal sealed record DirectoryView(
    string Tenant, DirectorySettings Settings,
    [property: Description("The number of users who come from the directory")] long Users,
    bool IsSyncing, DateTimeOffset? NextSync, DateTimeOffset? LastSuccess, SyncReport? LastSync);

internal sealed record DirectoryTest(
    [property: Description("Also checks this user's password")] string? User = null, string? Password = null);

/// <param name="Subject">A server, or the user.</param>
internal sealed record DirectoryCheck(string Subject, bool Ok, string Message);

internal sealed record DirectoryTestResult(bool Ok, IReadOnlyList<DirectoryCheck> Checks);

internal sealed record SyncRequest(
    [property: Description("Reports the changes without making them")] bool DryRun = false,
    [property: Description("Accepts up to this many suspended users and removed aliases, whatever the limit")]
    int Confirm = 0,
    [property: Description("Gives a new entry the mailbox of a vanished entry that had the same address")]
    bool Relink = false,
    [property: Description("Forwards the mail of existing mailboxes whose entries have a targetAddress")]
    bool Divert = false);

internal sealed record SyncCounts(
    int Added = 0, int Linked = 0, int Renamed = 0, int Suspended = 0, int Resumed = 0, int AliasesSet = 0,
    int AliasesRemoved = 0, int Forwarded = 0, int LoginsChanged = 0, int NamesSet = 0, int GroupsSet = 0,
    int GroupsRemoved = 0)
{
    /// <summary>The number that confirms a sync which has stopped.</summary>
    internal int Losses => Suspended + AliasesRemoved + GroupsRemoved;

    public int Total => Parts.Sum(static part => part.Count);

    private (int Count, string Text)[] Parts =>
    [
        (Added, "users added"), (Linked, "users linked"), (Renamed, "users renamed"),
        (Suspended, "users suspended"), (Resumed, "users resumed"), (AliasesSet, "aliases set"),
        (AliasesRemoved, "aliases removed"), (Forwarded, "users forwarded"), (LoginsChanged, "logins changed"),
        (NamesSet, "names set"), (GroupsSet, "groups set"), (GroupsRemoved, "groups removed"),
    ];

    public override string ToString() => Total == 0 ? "no changes" : string.Join(
        ", ", Parts.Where(static part => part.Count > 0).Select(static part => $"{part.Text}: {part.Count}"));
}

internal sealed record SyncChange(
    [property: Description(
        "add, link, rename, suspend, resume, close-login, open-login, forward, set-name, set-alias, remove-alias, "
        + "set-group or remove-group")]
    string Action, string Address, string Detail);

internal sealed record SyncReport(
    [property: Description("done, stopped (it needs a confirmation, and nothing was changed) or failed")] string Result,
    [property: Description("Why the sync stopped or failed")] string? Problem,
    bool DryRun, DateTimeOffset Started, double Seconds, string? Server,
    [property: Description("The directory's users who have an address in one of the tenant's domains")] int Users,
    int Groups,
    [property: Description("The changes made or, for a dry run and a stopped sync, planned")] SyncCounts Counts,
    [property: Description("The first changes of each kind")] IReadOnlyList<SyncChange> Changes,
    [property: Description("The number of entries and addresses that were skipped")] int Skipped,
    IReadOnlyList<string> Warnings)
{
    public const string Done = "done";
    public const string Stopped = "stopped";
    public const string Failed = "failed";

    [Description("The sync was asked to relink. If it stopped, the confirmation must ask for that again")]
    public bool Relink { get; init; }

    [Description("The sync was asked to divert. If it stopped, the confirmation must ask for that again")]
    public bool Divert { get; init; }
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(DirectoryRequest))]
[JsonSerializable(typeof(DirectoryView))]
[JsonSerializable(typeof(DirectoryTest))]
[JsonSerializable(typeof(DirectoryTestResult))]
[JsonSerializable(typeof(SyncRequest))]
internal sealed partial class DirectoryJson : JsonSerializerContext;
