using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MailCluster.Frontend.Admin;

public sealed record TraceView(
    DateTimeOffset Time,
    [property: Description(TraceRequest.Events)] string Event,
    [property: Description("The id in the 250 reply and the Received header, or null if there is no message")]
    string? Message,
    [property: Description("The address of the mailbox, or null if there is none or it was removed")] string? Mailbox,
    [property: Description("The client's IP address, or null if the node itself caused the event")] string? Source,
    [property: Description("The envelope sender: empty for <> (RFC 5321 §4.5.5), null if there is no message")]
    string? Sender,
    string? Recipient,
    [property: Description("The user who was logged in, or who tried to log in")] string? User,
    long? Octets,
    string? Reason);

public sealed record TotalView(string Name, long Count, long Octets);

public sealed record ReportView(
    DateTimeOffset Since,
    DateTimeOffset Until,
    [property: Description("True if there were too many events, so that only the newest were counted")] bool IsPartial,
    long Delivered,
    long DeliveredOctets,
    long Waiting,
    long Refused,
    long LoginsFailed,
    long Fetched,
    long Removed,
    IReadOnlyList<TotalView> TopRefusals,
    IReadOnlyList<TotalView> TopSenders,
    IReadOnlyList<TotalView> TopUsers);

/// <summary>Selects trace events. An event must match every value that is not null.</summary>
internal readonly record struct TraceRequest(
    [property: Description("The id in the 250 reply and the Received header")] string? Id,
    [property: Description("The address of a sender, recipient or user, or a whole domain")] string? Address,
    [property: Description("Mail to or from the domains of this tenant")] string? Tenant,
    [property: Description("Events at or after this time (RFC 3339)")] DateTimeOffset? Since,
    [property: Description("Events before this time (RFC 3339)")] DateTimeOffset? Until,
    [property: Description("Text that the reason contains, such as 5.1.1 or unknown")] string? Reason,
    [property: Description(TraceRequest.Events)] string? Event,
    [property: Description("The Message-ID header of a message, with or without angle brackets")]
    string? MessageId)
{
    public const string Events =
        "delivered, waiting, refused, fetched, removed, login-failed, erased, sent or returned";
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Page<TraceView>))]
[JsonSerializable(typeof(ReportView))]
internal sealed partial class TraceJson : JsonSerializerContext;
