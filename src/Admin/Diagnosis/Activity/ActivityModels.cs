using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Diagnosis.Activity;

internal sealed record ActivityHourView(
    DateTimeOffset Start,
    [property: Description("Copies delivered to local mailboxes")] long Delivered,
    [property: Description("Copies accepted by remote servers")] long Sent,
    [property: Description("Copies whose delivery failed permanently")] long Returned,
    [property: Description("Senders, recipients and messages that SMTP refused")] long Refused,
    long LoginsFailed,
    long Connections,
    [property: Description("The greatest length of the queue, which is sampled once a minute")] long Queue);

internal sealed record ActivityCountView(string Name, long Count);

internal sealed record ActivityView(
    [property: Description("Oldest first. The last hour has not ended yet")] IReadOnlyList<ActivityHourView> Hours,
    [property: Description("The present length of the queue")] long Queue,
    IReadOnlyList<ActivityCountView> Reasons,
    [property: Description("The client addresses with the most connections")]
    IReadOnlyList<ActivityCountView> TopConnections,
    [property: Description("The client addresses with the most refusals and failed logins")]
    IReadOnlyList<ActivityCountView> TopRefusals);

internal sealed record RecentLoginView(
    [property: Description("Accurate to the hour")] DateTimeOffset Time,
    [property: Description("smtp, pop3, imap, jmap, sieve, dav or console")] string Protocol,
    [property: Description("The client's IP address")] string Source,
    [property: Description("The member or master user who opened the mailbox; null for its own user")]
    string? Person = null);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(ActivityView))]
[JsonSerializable(typeof(Page<RecentLoginView>))]
internal sealed partial class ActivityJson : JsonSerializerContext;
