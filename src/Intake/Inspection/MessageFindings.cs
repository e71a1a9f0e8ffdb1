using MailCluster.Intake.JunkControl;
using MailCluster.Remote.Origin;
using MailCluster.Shared;
using MailCluster.Shared.Sending;

namespace MailCluster.Intake.Inspection;

/// <summary>The inspectors' findings about one message, for later inspectors and for the commit.</summary>
internal sealed class MessageFindings
{
    /// <summary>Null if the listener does not check senders.</summary>
    public OriginReport? Origin { get; set; }

    /// <summary>
    /// The origin of a user's message, with the addresses that the login proves. Null for other mail.
    /// </summary>
    public MailOrigin? Submitter { get; set; }

    /// <summary>Why the message is junk, such as "a filter marked it as junk". Null if it is not.</summary>
    public string? JunkReason { get; set; }

    /// <summary>Why the message must stay in the mailboxes of its recipients' tenants. Null if it need not.</summary>
    public string? NoForwardReason { get; set; }

    /// <summary>A filter asked for quarantine, as virus scanners do. An allowed sender does not change that.</summary>
    public bool IsDangerous { get; set; }

    /// <summary>The message's reports are stored, so the report address needs no copy.</summary>
    public bool IsReadAsReport { get; set; }

    /// <summary>The From address is proved, so a calendar part may change a calendar.</summary>
    public bool IsAuthorVerified { get; set; }

    /// <summary>The verdict for each user whose copy the classifier has judged. Null if there is none.</summary>
    public Dictionary<MailboxId, ContentVerdict>? Content { get; set; }

    /// <summary>Null if all copies are delivered as the other inspectors have decided.</summary>
    public JunkSorting? Sorted { get; set; }
}
