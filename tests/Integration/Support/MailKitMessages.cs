using System.Text;
using MailKit;
using MimeKit;
using Xunit;

namespace MailCluster.Integration.Support;

/// <summary>Makes, lists and reads messages with MailKit.</summary>
internal static class MailKitMessages
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static MimeMessage Letter(string subject)
    {
        MimeMessage letter = new() { Subject = subject, Body = new TextPart("plain") { Text = "hello\r\n" } };
        letter.From.Add(new MailboxAddress("Jörg", "joerg@elsewhere.test"));
        return letter;
    }

    public static IList<IMessageSummary> Summaries(IMailFolder folder)
    {
        folder.Open(FolderAccess.ReadOnly, Token);
        return folder.Fetch(
            0, -1, MessageSummaryItems.Envelope | MessageSummaryItems.Flags | MessageSummaryItems.UniqueId, Token);
    }

    public static string Read(IMailFolder folder, uint uid, string section)
    {
        using Stream stream = folder.GetStream(new UniqueId(uid), section, Token);
        using MemoryStream octets = new();
        stream.CopyTo(octets);
        return Encoding.Latin1.GetString(octets.ToArray());
    }
}
