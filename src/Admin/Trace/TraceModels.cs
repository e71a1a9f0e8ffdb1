using System.ComponentModel;

namespace MailCluster.Frontend.Admin;

public sealed record TraceView(
    DateTimeOffset Time,
    [property: Description("delivered, waiting, refused, fetched, removed, login-failed or erased")] string Event,
    [property: Description("As the 250 and Received: named it; null: there is no message")] string? Message,
    [property: Description("The address of its user; null: none, or it was removed")] string? Mailbox,
    [property: Description("The client's address; null: the node itself")] string? Source,
    [property: Description("Empty: the null reverse-path (RFC 5321 §4.5.5); null: there is no message")]
    string? Sender,
    string? Recipient,
    [property: Description("Who was logged in, or tried to be")] string? User,
    long? Octets,
    string? Reason);

public sealed record TotalView(string Name, long Count, long Octets);

public sealed record ReportView(
    DateTimeOffset Since,
    DateTimeOffset Until,
    [property: Description("There were more events than a report counts: the newest were")] bool IsPartial,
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

public sealed record TenantView(
    string Name,
    bool Suspended,
    long Domains,
    [property: Description("What all its mailboxes may hold together; null: no limit")] long? TotalOctets,
    [property: Description("Without the postmaster of each domain; null: no limit")] int? MaxUsers,
    [property: Description(TenantView.DmarcDescription)] string Dmarc = "junk",
    [property: Description(TenantView.SearchIndexDescription)] bool SearchIndex = true)
{
    internal const string SearchIndexDescription =
        "Whether a filter of the words in its messages is kept, by which IMAP searches need not read each of them";

    internal const string DmarcDescription =
        "Of messages that DMARC says to quarantine or reject: none (they are only marked), junk (delivered as junk) or refuse "
            + "(what is to be rejected is refused, the rest is junk)";
}

public sealed record NewTenant(
    [property: Description("1 to 255 characters, no control characters")] string Name,
    [property: Description("Octets, also as 500M or 10G (powers of 1024), or none")] string? TotalStorage = null,
    [property: Description("A number of users, or none")] string? MaxUsers = null,
    [property: Description(TenantView.DmarcDescription + ". Absent: junk")] string? Dmarc = null,
    [property: Description(TenantView.SearchIndexDescription + ". Absent: true")] bool? SearchIndex = null);

public sealed record TenantChange(
    [property: Description("Nobody logs in, new mail is refused. Absent: stays")] bool? Suspended = null,
    [property: Description("As for a new one. Absent: stays")] string? TotalStorage = null,
    [property: Description("As for a new one. Absent: stays")] string? MaxUsers = null,
    [property: Description("As for a new one. Absent: stays")] string? Dmarc = null,
    [property: Description("As for a new one. False also removes what is there. Absent: stays")]
    bool? SearchIndex = null);

public sealed record UsageView(
    [property: Description("A tenant, a domain or a user's address")] string Name,
    long Users,
    long Messages,
    [property: Description("Of all messages that are there")] long Octets,
    [property: Description("Messages that came in the month")] long Received,
    long ReceivedOctets,
    [property: Description("Messages that clients have read in the month")] long Fetched,
    long FetchedOctets);
