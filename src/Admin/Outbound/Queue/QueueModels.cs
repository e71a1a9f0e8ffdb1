using System.ComponentModel;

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
        "Why the message is held: limit (its sender exceeded the sending limit or drew complaints), operator (an "
            + "administrator held it) or junk (a filter or DMARC flagged it). Null if the message is not held")]
    string? Held = null);

public sealed record RetriedView(long Retried);

/// <param name="Changed">The number of queue entries that were held, released or removed.</param>
public sealed record QueueChangeView(long Changed);

public sealed record QueueReasonView([property: Description("Why the message is still queued")] string Why);
