using System.ComponentModel;

namespace MailCluster.Admin.Diagnosis.MessageTrace;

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
    string? MessageId,
    [property: Description("The envelope sender, or its domain")] string? Sender = null,
    [property: Description("A recipient, or its domain")] string? Recipient = null)
{
    public const string Events =
        "delivered, waiting, refused, fetched, removed, login-failed, erased, sent or returned";
}
