using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Mailboxes;

/// <summary>The routes of <see cref="MailboxOperations"/>.</summary>
internal static class MailboxEndpoints
{
    public static void Map(RouteGroupBuilder admin) =>
        admin.Tagged("Mailboxes").MapGet("/mailboxes/{address}",
                (string address, Caller caller, MailboxOperations mailboxes, CancellationToken cancel) =>
                    mailboxes.FindAsync(caller, address, cancel).OkAsync())
            .Describe("getMailbox", "Shows the number and size of the messages in a mailbox", 404)
            .WithDescription("The totals are read from the store for each request. No message content is returned.");
}
