using System.Net;
using System.Security.Cryptography;
using System.Text;
using MailKit;
using MailKit.Net.Imap;
using MailKit.Security;

namespace MailCluster.Integration.Support;

/// <param name="Flags">The flags and keywords, in alphabetical order.</param>
internal sealed record ImapMessage(uint Uid, string Flags, DateTimeOffset Date, string Subject)
{
    /// <summary>The SHA-256 of the content, if it was asked for.</summary>
    public string? Hash { get; init; }
}

internal sealed record ImapFolderContent(
    string Name, uint UidValidity, bool IsSubscribed, IReadOnlyList<ImapMessage> Messages);

/// <summary>Reads the contents of a mailbox by IMAP over TLS.</summary>
internal static class ImapMailbox
{
    /// <summary>Returns the folders by name, with "/" as the hierarchy separator.</summary>
    public static Dictionary<string, ImapFolderContent> Read(
        IPEndPoint imap, string user, string password, bool hashes = false)
    {
        using MemoryStream transcript = new();
        try
        {
            return Read(imap, user, password, hashes, new ProtocolLogger(transcript, leaveOpen: true));
        }
        catch (ImapProtocolException failure)
        {
            // MailKit does not report a BYE that has a response code.
            string text = Encoding.UTF8.GetString(transcript.ToArray());
            throw new IOException(
                $"{user} at {imap} was disconnected after: {text[^Math.Min(text.Length, 300)..]}", failure);
        }
    }

    private static Dictionary<string, ImapFolderContent> Read(
        IPEndPoint imap, string user, string password, bool hashes, ProtocolLogger log)
    {
        using ImapClient client = new(log)
        {
            ServerCertificateValidationCallback = (_, certificate, _, _) => certificate is not null,
            CheckCertificateRevocation = false,
        };
        client.Connect(imap.Address.ToString(), imap.Port, SecureSocketOptions.SslOnConnect);
        client.Authenticate(user, password);
        FolderNamespace own = client.PersonalNamespaces[0];
        HashSet<string> subscribed = [.. client.GetFolders(own, true).Select(folder => folder.FullName)];
        Dictionary<string, ImapFolderContent> found = [];
        foreach (IMailFolder folder in client.GetFolders(own, false).Append(client.Inbox!)
            .DistinctBy(folder => folder.FullName)
            .Where(folder => (folder.Attributes & (FolderAttributes.NoSelect | FolderAttributes.NonExistent)) == 0))
        {
            folder.Open(FolderAccess.ReadOnly);
            string name = folder.FullName.Replace(folder.DirectorySeparator, '/');
            ImapMessage[] messages = [.. Messages(folder).Select(one => hashes ? WithHash(folder, one) : one)];
            found[name] = new ImapFolderContent(
                name, folder.UidValidity, subscribed.Contains(folder.FullName), messages);
        }

        client.Disconnect(quit: true);
        return found;
    }

    private static ImapMessage WithHash(IMailFolder folder, ImapMessage message)
    {
        using Stream content = folder.GetStream(new UniqueId(message.Uid));
        return message with { Hash = Convert.ToHexString(SHA256.HashData(content)) };
    }

    private static IEnumerable<ImapMessage> Messages(IMailFolder folder) => folder.Count == 0 ? []
        : folder.Fetch(
            0, -1,
            new FetchRequest(MessageSummaryItems.UniqueId | MessageSummaryItems.Flags | MessageSummaryItems.InternalDate
                | MessageSummaryItems.Envelope))
            .Select(message => new ImapMessage(
                message.UniqueId.Id,
                string.Join(' ', (message.Keywords ?? Enumerable.Empty<string>())
                    .Append((message.Flags!.Value & ~(MessageFlags.Recent | MessageFlags.UserDefined)).ToString())
                    .Order(StringComparer.Ordinal)),
                message.InternalDate!.Value.ToUniversalTime(),
                message.Envelope!.Subject ?? ""));
}
