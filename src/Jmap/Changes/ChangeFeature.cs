using MailCluster.Jmap.Core;

namespace MailCluster.Jmap.Changes;

/// <summary>The methods that change Mailboxes and Emails.</summary>
internal sealed class ChangeFeature(EmailSet emails, NewEmails creations) : JmapFeature
{
    public override IEnumerable<JmapMethod> Methods =>
    [
        new("Mailbox/set", Capability.Mail, MailboxSet.RunAsync) { Writes = false },
        new("Email/set", Capability.Mail, emails.RunAsync),
        new("Email/import", Capability.Mail, creations.ImportAsync),
        new("Email/copy", Capability.Mail, NewEmails.CopyAsync),
    ];
}
