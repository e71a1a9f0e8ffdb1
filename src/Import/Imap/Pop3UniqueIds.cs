using System.Net.Sockets;
using MailCluster.Shared.Mailboxes;
using MailKit;
using MailKit.Net.Pop3;
using MailKit.Security;

namespace MailCluster.Import.Imap;

/// <summary>
/// Reads the POP3 unique-ids of an inbox that is imported over IMAP, which has no way to ask for them. Messages are
/// matched by their headers. TOP changes nothing on the old server.
/// </summary>
internal sealed class Pop3UniqueIds(ImapServer server, string user, string password)
{
    /// <summary>The port for implicit TLS (RFC 8314 §3.1).</summary>
    public const int Port = 995;

    private const int StartTlsPort = 110;
    private const int HeadersPerRequest = 64;

    /// <summary>Reads headers from the end of the maildrop, where new mail is, until all messages are found.</summary>
    /// <param name="wanted">The keys and identities of the messages, in the order of the inbox.</param>
    /// <param name="used">The unique-ids that other messages have.</param>
    /// <returns>The valid unique-ids, by key.</returns>
    /// <exception cref="SourceFault">The server is unreachable or refuses.</exception>
    public async Task<Dictionary<string, string>> FindAsync(
        IEnumerable<(string Key, string Identity)> wanted, HashSet<string> used, CancellationToken cancellationToken)
    {
        var missing = wanted.GroupBy(static each => each.Identity, static each => each.Key)
            .ToDictionary(static same => same.Key, static same => new Stack<string>(same));
        Dictionary<string, string> found = [];
        using var client = new Pop3Client { CheckCertificateRevocation = false };
        try
        {
            await ConnectAsync(client, cancellationToken);
            var ids = await client.GetMessageUidsAsync(cancellationToken);
            foreach (var indexes in Enumerable.Range(0, ids.Count).Reverse().Where(at => !used.Contains(ids[at]))
                .Chunk(HeadersPerRequest).TakeWhile(_ => missing.Count > 0))
            {
                foreach (var (index, header) in indexes.Zip(
                    await client.GetStreamsAsync(indexes, headersOnly: true, cancellationToken)))
                {
                    if (IdentityOf(header) is { } identity && missing.Remove(identity, out var keys))
                    {
                        found[keys.Pop()] = ids[index];
                        if (keys.Count > 0)
                        {
                            missing[identity] = keys;
                        }
                    }
                }
            }

            await client.DisconnectAsync(quit: true, cancellationToken);
            return found.Where(static each => ForeignUniqueId.IsValid(each.Value)).ToDictionary();
        }
        catch (Exception fault) when (IsExpected(fault))
        {
            throw FaultOf(fault);
        }
    }

    /// <summary>Returns the answer to UIDL.</summary>
    /// <exception cref="SourceFault">The server is unreachable or refuses.</exception>
    public async Task<HashSet<string>> ListAsync(CancellationToken cancellationToken)
    {
        using var client = new Pop3Client { CheckCertificateRevocation = false };
        try
        {
            await ConnectAsync(client, cancellationToken);
            var ids = await client.GetMessageUidsAsync(cancellationToken);
            await client.DisconnectAsync(quit: true, cancellationToken);
            return [.. ids];
        }
        catch (Exception fault) when (IsExpected(fault))
        {
            throw FaultOf(fault);
        }
    }

    /// <summary>The headers that MailKit parses for POP3 lack the Content fields, so they would match none.</summary>
    private static string? IdentityOf(Stream header)
    {
        using (header)
        {
            return ImapFolderSource.IdentityOf(MimeKit.HeaderList.Load(header));
        }
    }

    private static bool IsExpected(Exception fault) => fault is IOException or SocketException or TimeoutException
        or ProtocolException or CommandException or AuthenticationException or SslHandshakeException
        or NotSupportedException or FormatException;

    private SourceFault FaultOf(Exception fault) =>
        new($"The POP3 unique-ids of {user} cannot be read from {server}: {fault.Message}");

    private async Task ConnectAsync(Pop3Client client, CancellationToken cancellationToken)
    {
        if (!server.IsChecked)
        {
#pragma warning disable CA5359 // requested with --insecure, for old servers whose certificates cannot be verified
            client.ServerCertificateValidationCallback = static (_, _, _, _) => true;
#pragma warning restore CA5359
        }

        var security = server.Port == StartTlsPort ? SecureSocketOptions.StartTls : SecureSocketOptions.SslOnConnect;
        await client.ConnectAsync(server.Host, server.Port, security, cancellationToken);
        if (client.Capabilities.HasFlag(Pop3Capabilities.UTF8))
        {
            // Otherwise the server may downgrade headers, which then differ from those of IMAP (RFC 6856 §2.1).
            await client.EnableUTF8Async(cancellationToken);
        }

        await client.AuthenticateAsync(user, password, cancellationToken);
    }
}
