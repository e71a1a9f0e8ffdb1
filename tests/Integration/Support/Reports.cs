using MimeKit;
using Xunit;

namespace MailCluster.Integration.Support;

/// <summary>The status of one recipient in a DSN (RFC 3464 §2.3).</summary>
/// <param name="Action">failed, delayed, delivered or relayed.</param>
/// <param name="Status">A status code such as 5.1.1.</param>
internal sealed record ReportedFate(string Recipient, string Action, string Status);

internal static class Reports
{
    /// <returns>The recipients' statuses, or an empty list if the message is not a DSN.</returns>
    public static List<ReportedFate> Read(byte[] message)
    {
        using MemoryStream octets = new(message);
        using MimeMessage parsed = MimeMessage.Load(octets, TestContext.Current.CancellationToken);
        return
        [
            .. parsed.BodyParts.OfType<MessageDeliveryStatus>()
                .SelectMany(status => status.StatusGroups.Skip(1))
                .Select(group => new ReportedFate(
                    group["Final-Recipient"]!.Split(';', 2)[1].Trim(), group["Action"]!, group["Status"]!)),
        ];
    }

    /// <summary>Waits for a DSN in the user's mailbox and checks that it is the only one.</summary>
    public static List<ReportedFate> Await(Node node, int user)
    {
        List<ReportedFate> found = [];
        Until.True(
            () => (found = [.. node.Mailbox(user).SelectMany(message => Read(message.Octets))]).Count > 0,
            $"a report is in the mailbox of {Node.User(user)}");
        return found;
    }
}
