using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MailCluster.Admin.Exports;

internal readonly record struct ExportRequest(
    [property: Description("maildir or mbox. Default: maildir")] string? Format,
    [property: Description("Includes the password hashes in users.csv. Only for administrators of the host")]
    bool? Passwords);

/// <summary>The content of export.json. It is the last file of an export, and shows that the export is whole.</summary>
/// <param name="Octets">The stored size of the messages.</param>
internal sealed record ExportSummary(string Format, DateTimeOffset Started, long Mailboxes, long Messages, long Octets)
{
    public const string Maildir = "maildir";
    public const string Mbox = "mbox";

    /// <summary>How many of the messages are only a notice, because their content is lost.</summary>
    public long Lost { get; init; }
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(ExportSummary))]
[JsonSerializable(typeof(Stream))]
internal sealed partial class ExportJson : JsonSerializerContext;
