namespace MailCluster.Actors.Mailboxes;

internal sealed class NoInboxException() : Exception("The mailbox exists in the store but has no INBOX.");
