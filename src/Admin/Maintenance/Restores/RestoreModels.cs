using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Maintenance.Restores;

internal sealed record BackupView(
    string Name,
    [property: Description("file or database")] string Kind,
    [property: Description("When the file was written; null for a database")] DateTimeOffset? Written,
    long? Octets);

internal sealed record NewRestore(
    [property: Description("A name that listBackups returns")] string Backup,
    [property: Description("The tenant to restore, by its name in the backup")] string? Tenant = null,
    [property: Description("The mailbox to restore, by its address in the backup")] string? Mailbox = null,
    [property: Description("Leaves out the domains, users and aliases that no longer exist")]
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    bool NoRevive = false,
    [property: Description("Restores only the mail of this folder and its subfolders, by its name in the backup")]
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    string? Folder = null,
    [property: Description("Also looks for lost objects in the copy of the bucket that Restore.BucketCopy names")]
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    bool UseBucketCopy = false);

/// <param name="Revives">Adds the domains, users and aliases that no longer exist.</param>
internal sealed record RestoreRequest(bool Revives, bool IsDryRun, bool UsesBucketCopy);

internal sealed record RestoreView(
    long Id,
    [property: Description("running, done or failed")] string State,
    [property: Description("The name of the backup, or \"upload\"")] string Backup,
    [property: Description("The tenant's name or the mailbox's address")] string Subject,
    DateTimeOffset Started,
    [property: Description("The messages that the backup has for the subject")] long Messages)
{
    public const string Running = "running";
    public const string Done = "done";
    public const string Failed = "failed";

    [Description("The messages that were missing and are back")]
    public long Restored { get; init; }

    [Description("The messages that the mailboxes still had")]
    public long AlreadyThere { get; init; }

    [Description("The messages of users that were left out; see the warnings")]
    public long Skipped { get; init; }

    [Description("The messages of the mailboxes that were unreadable and have been repaired")]
    public long Repaired { get; init; }

    [Description("The readable messages that got a new UID, because a client had received a notice in their place")]
    public long Renewed { get; init; }

    [Description("The messages of the mailboxes that stay unreadable; see the problems")]
    public long Unreadable { get; init; }

    [Description("The messages of the backup that could not be read or compared; see the problems")]
    public long NotRestored { get; init; }

    [Description("The first 1,000 messages that stay unreadable or were not restored, each with its reason")]
    public IReadOnlyList<string> Problems { get => field ?? []; init; }

    [Description("The events, tasks and contacts that were missing and are back")]
    public long RestoredItems { get; init; }

    public long NewDomains { get; init; }

    public long NewUsers { get; init; }

    public long NewAliases { get; init; }

    [Description("The number of domains and users that were left out")]
    public long LeftOut { get; init; }

    [Description("Nothing was changed; the numbers and names say what a restore would do")]
    public bool DryRun { get; init; }

    [Description("The first 10,000 entries that are back, such as \"user ann@example.com\". The audit log has all")]
    public IReadOnlyList<string> Revived { get => field ?? []; init; }

    [Description("The first 10,000 entries that noRevive has left out")]
    public IReadOnlyList<string> NotRevived { get => field ?? []; init; }

    [Description("The first 100 warnings")]
    public IReadOnlyList<string> Warnings { get; init; } = [];

    [Description("Why the restore failed. Repeating it continues where it stopped")]
    public string? Error { get; init; }

    internal long Handled => Restored + AlreadyThere + Skipped + NotRestored;

    internal bool IsPartial => LeftOut + Unreadable + NotRestored > 0;
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Page<BackupView>))]
[JsonSerializable(typeof(Page<RestoreView>))]
[JsonSerializable(typeof(NewRestore))]
internal sealed partial class RestoreJson : JsonSerializerContext;
