using System.ComponentModel;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Diagnosis.MessageTrace;

internal sealed record TracedCopyView(
    [property: Description("The envelope recipient, or null if the sender was refused")] string? Recipient,
    [property: Description("The mailbox or remote address that the recipient leads to, if it is another one")]
    string? Target,
    [property: Description("delivered, junk, sent, queued, quarantined, discarded, bounced, deferred or refused")]
    string Outcome,
    string? Reason);

internal sealed record TracedMessageView(
    [property: Description("The id in the 250 reply, or null if the message was refused before DATA")] string? Id,
    [property: Description("The time of the first step that was found")] DateTimeOffset Time,
    [property: Description("The envelope sender: empty for <>")] string Sender,
    [property: Description("Null unless the tenant records subjects")] string? Subject,
    [property: Description("The recipients that match the search")] IReadOnlyList<TracedCopyView> Recipients,
    [property: Description("Oldest first")] IReadOnlyList<TraceView> Steps);

internal sealed record TracedMessagePage(
    IReadOnlyList<TracedMessageView> Items,
    [property: Description("Pass it as \"after\" for the next page. Null on the last page")] string? Next,
    [property: Description("Set if the search stopped early. Pass it as \"until\" to search further back")]
    DateTimeOffset? StoppedAt);

internal sealed record TraceSettings(
    [property: Description("Whether the trace records the subjects of the tenant's mail")] bool Subjects);
