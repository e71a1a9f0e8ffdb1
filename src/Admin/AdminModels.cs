using System.ComponentModel;
using System.Text.Json.Serialization;
using Microsoft.AspNetCore.Mvc;

namespace MailCluster.Frontend.Admin;

/// <param name="Next">Give it as "after" for the next page; null: this was the last.</param>
public sealed record Page<T>(IReadOnlyList<T> Items, string? Next);

public sealed record DomainView(string Name, string Tenant);

public sealed record NewDomain(
    [property: Description("Host name syntax (RFC 5321 §4.1.2), A-labels or U-labels")] string Name,
    [property: Description("The customer; made when it is new. Default: the domain's own name")] string? Tenant = null);

public sealed record UserView(
    string Address,
    [property: Description("False: no password was set, nobody can log in")] bool CanLogIn,
    bool Suspended,
    long Number,
    [property: Description(
        "Of the hash that came from another server, until the user logs in with the password; null: there is none")]
    string? ForeignScheme = null,
    int AppPasswords = 0);

public sealed record NewUser(
    string Address,
    [property: Description(
        "At least 1, at most 1024 characters; kept as SCRAM-SHA-256 keys only (RFC 7677)")] string? Password = null,
    [property: Description(NewUser.HashDescription)] string? Hash = null)
{
    internal const string HashDescription =
        "Instead of the password: what another server has of it, {SCHEME}value as Dovecot writes it or crypt(3)'s $…";
}

public sealed record NewPassword(
    string? Password = null, [property: Description(NewUser.HashDescription)] string? Hash = null);

public sealed record Suspension(bool Suspended);

/// <param name="Warnings">Of a new one; null: nothing to say.</param>
public sealed record AliasView(
    string Address, IReadOnlyList<string> Targets,
    [property: Description("Answer only: targets that mail does not arrive at")]
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    IReadOnlyList<string>? Warnings = null);

public sealed record MailboxView(
    string Address,
    bool Suspended,
    long Messages,
    long Octets,
    DateTimeOffset? Oldest,
    DateTimeOffset? Newest,
    [property: Description("What it may hold; null: no bound")] long? QuotaOctets = null,
    [property: Description("Of that, rounded down; null: no bound")] long? UsedPercent = null);

public sealed record LimitView(
    [property: Description("Null: none")] long? Value,
    [property: Description("configuration, tenant, domain or mailbox")] string From);

public sealed record QuotaView(
    string Name,
    [property: Description("Octets")] LimitView Storage,
    [property: Description("Percent of the storage")] LimitView Warning,
    [property: Description("Days")] LimitView Retention,
    [property: Description("Null: of a tenant or domain")] long? UsedOctets,
    [property: Description("Of the storage, rounded down")] long? UsedPercent);

public sealed record NewLimits(
    [property: Description("Octets, also as 500M or 10G (powers of 1024); none; inherit. Absent: stays")]
    string? Storage = null,
    [property: Description("Percent of the storage from which on a notice is due, 1 to 100; none; inherit")]
    string? Warning = null,
    [property: Description("Days that messages are kept, 1 to 36500; none; inherit")] string? Retention = null);

public sealed record QueuedView(
    string Id,
    [property: Description("As the 250 and Received: named it; the same for all mailboxes of a message")]
    string Message,
    [property: Description("Empty: the null reverse-path (RFC 5321 §4.5.5)")] string Sender,
    string Recipient,
    long Octets,
    DateTimeOffset Queued,
    [property: Description("With those at its domain, while no host of that can be reached")] int Attempts,
    [property: Description("Null: given up or held, until somebody asks for another attempt")]
    DateTimeOffset? NextAttempt,
    string? LastError,
    [property: Description("Of other hosts, to which it goes; null: it is for a mailbox of ours")]
    string? Domain = null,
    [property: Description("limit: its sender exceeds what one user may send; operator: somebody holds it; junk: so a filter or DMARC says; null: not held")]
    string? Held = null);

public sealed record RetriedView(long Retried);

public sealed record DomainRecordView(
    string Name,
    [property: Description("MX or TXT")] string Type,
    [property: Description("What to publish; a long TXT record may be split into strings")] string Wanted,
    [property: Description("What is there; empty: nothing")] string Found,
    [property: Description("right, missing, different or unknown")] string State,
    string Why);

public sealed record DomainRecordsView(IReadOnlyList<DomainRecordView> Records);

public sealed record SigningKeyView(
    string Selector,
    [property: Description("rsa-sha256 or ed25519-sha256")] string Algorithm,
    DateTimeOffset Made,
    [property: Description("False: its record has not been found yet")] bool Signs,
    string RecordName,
    string RecordText);

public sealed record SigningKeysView(IReadOnlyList<SigningKeyView> Keys);

/// <param name="Changed">Copies that were held, released or removed.</param>
public sealed record QueueChangeView(long Changed);

public sealed record QueueReasonView([property: Description("Why it is still here, in a sentence or two")] string Why);

public sealed record NodeView(
    string Name,
    [property: Description("joining, up, draining or down")] string State,
    [property: Description("Shards that it is the home of")] int Shards,
    [property: Description("Left of its lease on the database's clock; negative: it has expired")] double LeaseSeconds,
    string Address,
    string Version,
    [property: Description("The newest contract between nodes that it speaks")] int WireVersion,
    [property: Description("One start of a node; rises over the whole cluster")] long Incarnation,
    [property: Description("Between the node that answers and this one: self, up, or why not")] string Link);

public sealed record ClusterView(
    [property: Description("The same on all nodes of a database")] string Cluster,
    [property: Description("The node that answers")] string Node,
    IReadOnlyList<NodeView> Nodes,
    int Shards,
    [property: Description("Shards that are on their way to another home")] int Moving,
    [property: Description("Shards that have no home")] int Unowned);

/// <summary>
/// A client takes members that it does not know, since a node may be newer; a node refuses them (<see
/// cref="AdminEndpoints"/>).
/// </summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, PropertyNameCaseInsensitive = true)]
[JsonSerializable(typeof(Page<DomainView>))]
[JsonSerializable(typeof(Page<UserView>))]
[JsonSerializable(typeof(Page<AliasView>))]
[JsonSerializable(typeof(DomainView))]
[JsonSerializable(typeof(NewDomain))]
[JsonSerializable(typeof(UserView))]
[JsonSerializable(typeof(NewUser))]
[JsonSerializable(typeof(NewPassword))]
[JsonSerializable(typeof(Suspension))]
[JsonSerializable(typeof(Page<AppPasswordView>))]
[JsonSerializable(typeof(NewAppPassword))]
[JsonSerializable(typeof(ReplyView))]
[JsonSerializable(typeof(ForwardingView))]
[JsonSerializable(typeof(NewForwarding))]
[JsonSerializable(typeof(MadeAppPassword))]
[JsonSerializable(typeof(NewImport))]
[JsonSerializable(typeof(ImportView))]
[JsonSerializable(typeof(AliasView))]
[JsonSerializable(typeof(MailboxView))]
[JsonSerializable(typeof(UploadAnswer))]
[JsonSerializable(typeof(MessageKeys))]
[JsonSerializable(typeof(WantedFolders))]
[JsonSerializable(typeof(EndedFolders))]
[JsonSerializable(typeof(FolderViews))]
[JsonSerializable(typeof(Page<QueuedView>))]
[JsonSerializable(typeof(QueuedView))]
[JsonSerializable(typeof(RetriedView))]
[JsonSerializable(typeof(QueueChangeView))]
[JsonSerializable(typeof(DomainRecordsView))]
[JsonSerializable(typeof(SigningKeysView))]
[JsonSerializable(typeof(QueueReasonView))]
[JsonSerializable(typeof(QuotaView))]
[JsonSerializable(typeof(Page<RemovedMessageView>))]
[JsonSerializable(typeof(Page<RemovedUserView>))]
[JsonSerializable(typeof(RestoredView))]
[JsonSerializable(typeof(WantedMessages))]
[JsonSerializable(typeof(ClusterView))]
[JsonSerializable(typeof(NewLimits))]
[JsonSerializable(typeof(Page<TraceView>))]
[JsonSerializable(typeof(ReportView))]
[JsonSerializable(typeof(Page<TenantView>))]
[JsonSerializable(typeof(TenantView))]
[JsonSerializable(typeof(NewTenant))]
[JsonSerializable(typeof(TenantChange))]
[JsonSerializable(typeof(Page<UsageView>))]
[JsonSerializable(typeof(ProblemDetails))]
internal sealed partial class AdminJson : JsonSerializerContext;
