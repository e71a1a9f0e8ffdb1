using MailCluster.Shared.Mailboxes;
using MailKit.Net.Pop3;

namespace MailCluster.Import.Imap;

/// <summary>
/// Reads the POP3 unique-ids of an inbox that is imported over IMAP, which has no way to ask for them. Messages are
/// matched by their headers. TOP changes nothing on the old server.
/// </summary>
internal sealed class Pop3UniqueIds(ImapServer server, string user, string password)
{
    private const int HeadersPerRequest = 64;

    private readonly Pop3Connection _connection = new(server, user, password);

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
            await _connection.ConnectAsync(client, cancellationToken);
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
        catch (Exception fault) when (Pop3Connection.IsExpected(fault))
        {
            throw _connection.FaultOf(fault);
        }
    }

    /// <inheritdoc cref="Pop3Connection.ListIdsAsync"/>
    public Task<HashSet<string>> ListAsync(CancellationToken cancellationToken) =>
        _connection.ListIdsAsync(cancellationToken);

    /// <summary>The headers that MailKit parses for POP3 lack the Content fields, so they would match none.</summary>
    private static string? IdentityOf(Stream header)
    {
        using (header)
        {
            return ImapFolderSource.IdentityOf(MimeKit.HeaderList.Load(header));
        }
    }
}
