using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MailCluster.Frontend.Admin;

public sealed record QueuedView(
    string Id,
    [property: Description("The id in the 250 reply and the Received header, shared by all recipients of a message")]
    string Message,
    [property: Description("Empty: the null reverse-path (RFC 5321 §4.5.5)")] string Sender,
    string Recipient,
    long Octets,
    DateTimeOffset Queued,
    [property: Description("Includes failed attempts to reach the recipient's domain")] int Attempts,
    [property: Description("Null if the message is held or was given up, and waits for an administrator")]
    DateTimeOffset? NextAttempt,
    string? LastError,
    [property: Description("The remote domain, or null for a local mailbox")] string? Domain = null,
    [property: Description(
        "Why the message is held: limit (its sender exceeded the sending limit), operator (an administrator held it) "
            + "or junk (a filter or DMARC flagged it). Null if the message is not held")]
    string? Held = null);

public sealed record RetriedView(long Retried);

/// <param name="Changed">The number of queue entries that were held, released or removed.</param>
public sealed record QueueChangeView(long Changed);

public sealed record QueueReasonView([property: Description("Why the message is still queued")] string Why);

/// <summary>Selects queue entries. An entry must match every value that is not null.</summary>
internal readonly record struct QueueRequest(
    [property: Description("Only messages for this user's mailbox")] string? Mailbox,
    [property: Description("Only messages sent to this address, which may be an alias")] string? Recipient,
    [property: Description("Only messages sent to this domain")] string? Domain,
    [property: Description("Only held messages")] bool? Held,
    [property: Description("Only messages sent by this user")] string? User);

/// <summary>Selects held messages to release or remove.</summary>
internal readonly record struct HeldRequest(
    [property: Description("The user who logged in to send them. Default: all users")] string? User,
    [property: Description("Sends a bounce for each removed message. Default: false")] bool? Return);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Page<QueuedView>))]
[JsonSerializable(typeof(RetriedView))]
[JsonSerializable(typeof(QueueChangeView))]
[JsonSerializable(typeof(QueueReasonView))]
internal sealed partial class QueueJson : JsonSerializerContext;
