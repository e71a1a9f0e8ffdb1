using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Storage.Stores.Migration.Settings;

namespace MailCluster.Admin.Migration.Exports;

internal readonly record struct ExportRequest(
    [property: Description("maildir or mbox. Default: maildir")] string? Format,
    [property: Description("Includes the password hashes in users.csv. Only for administrators of the host")]
    bool? Passwords,
    [property: Description("Leaves the Maildir files empty whose number, after \".M\" in the name, is at most this")]
    long? KnownUpTo = null,
    [property: Description(ExportFields.RequireComplete)] bool? RequireComplete = null);

internal sealed record SecretExportRequest(
    [property: Description("Encrypts the secrets. At least 12 characters")] string Passphrase,
    [property: Description("maildir or mbox. Default: maildir")] string? Format = null,
    [property: Description("Also writes the password hashes into users.csv, unencrypted")] bool Passwords = false,
    [property: Description(ExportFields.RequireComplete)] bool RequireComplete = false)
{
    internal ExportRequest Options => new(Format, Passwords, RequireComplete: RequireComplete);
}

internal sealed record ExportPreview(
    long Mailboxes,
    long Messages,
    [property: Description("The stored size of the messages")] long Octets,
    [property: Description("The features whose data an export has")] IReadOnlyList<string> Included,
    [property: Description("The features whose secrets need a passphrase")] IReadOnlyList<string> Secrets,
    [property: Description("What no export has, with the reasons")] IReadOnlyList<string> LeftOut);

internal sealed record SettingsImport(
    [property: Description("The content of one file in the export's directory \"settings\"")]
    IReadOnlyList<SettingsEntry> Entries,
    [property: Description("The export's domains. A tenant that has others does not get the tenant's settings")]
    IReadOnlyList<string> Domains,
    [property: Description("Also imports secrets and whatever grants something. Only for the host")]
    bool Trust = false,
    bool DryRun = false,
    [property: Description(ExportFields.Export)] string? Export = null,
    [property: Description(ExportFields.WithRights)] bool WithRights = false,
    [property: Description(ExportFields.Moving)] bool Moving = false)
{
    public const int OctetsMax = 32 * 1024 * 1024;
}

internal sealed record SettingsImportView(
    [property: Description("The settings that were added, and those with the problem that kept them out")]
    IReadOnlyList<SettingNote> Notes);

/// <summary>A message whose content an export lacks.</summary>
/// <param name="Id">The id by which the audit and the message trace name it.</param>
/// <param name="Reason"><see cref="Lost"/> or <see cref="Erased"/>.</param>
internal sealed record MissingMessage(
    string Mailbox, string Folder, uint Uid, string Id, DateTimeOffset Received, string Reason)
{
    public const string Lost = "lost";
    public const string Erased = "erased";
}

/// <summary>The content of export.json. It is the last file of an export, and shows that the export is whole.</summary>
/// <param name="Octets">The stored size of the messages.</param>
internal sealed record ExportSummary(string Format, DateTimeOffset Started, long Mailboxes, long Messages, long Octets)
{
    public const string Maildir = "maildir";
    public const string Mbox = "mbox";

    /// <summary>How many of the messages are only a notice, because their content is lost.</summary>
    public long Lost { get; init; }

    /// <summary>How many further messages are missing, because they were erased while the export ran.</summary>
    public long Erased { get; init; }

    /// <summary>The first of the lost and erased messages. Null in an export of a version before 0.10.0.</summary>
    public IReadOnlyList<MissingMessage>? Missing { get; init; }

    /// <summary>Null in an export of version 0.6.0, which has no settings.</summary>
    public string? Tenant { get; init; }

    public int SettingsParts { get; init; }

    /// <summary>The salt of the <see cref="ExportKey"/> in Base64, or null if the export has no secrets.</summary>
    public string? Salt { get; init; }

    public IReadOnlyList<string>? LeftOut { get; init; }
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(ExportSummary))]
[JsonSerializable(typeof(ExportPreview))]
[JsonSerializable(typeof(SecretExportRequest))]
[JsonSerializable(typeof(SettingsImport))]
[JsonSerializable(typeof(SettingsImportView))]
[JsonSerializable(typeof(List<SettingsEntry>))]
[JsonSerializable(typeof(TenantRoster))]
[JsonSerializable(typeof(Stream))]
internal sealed partial class ExportJson : JsonSerializerContext;
