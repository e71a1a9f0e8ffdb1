using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Filters.Quarantine;

internal sealed record QuarantineSettings(
    [property: Description("Quarantines the tenant's junk instead of delivering it to Junk folders")] bool Enabled,
    [property: Description("How long new entries are kept, such as 12h or 30d. Default: 30d")] string? KeepFor = null,
    [property: Description("Users see and release their own entries. Default: unchanged, at first true")]
    bool? Users = null,
    [property: Description("Users get a daily list of their new entries. Default: unchanged, at first false")]
    bool? Digest = null);

internal readonly record struct QuarantineRequest(
    [property: Description("Lists only this tenant's entries")] string? Tenant,
    [property: Description("Words that must all occur in the addresses or the subject")] string? Q);

internal sealed record QuarantinedView(
    string Id,
    [property: Description("The queue id, as in the message trace")] string Message,
    DateTimeOffset Received,
    DateTimeOffset Expires,
    [property: Description("The envelope sender")] string Sender,
    [property: Description("The From field")] string From,
    [property: Description("The address that a release delivers to")] string Recipient,
    string Subject,
    string Reason,
    long Octets,
    [property: Description("The message's header. Null in a list")] string? Header = null)
{
    [Description("False if only an administrator can release the message")]
    public bool UserCanRelease { get; init; }
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(QuarantineSettings))]
[JsonSerializable(typeof(Page<QuarantinedView>))]
internal sealed partial class QuarantineJson : JsonSerializerContext;
