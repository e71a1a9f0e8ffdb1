using System.ComponentModel;
using MailCluster.Admin.Diagnosis.MessageTrace;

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
