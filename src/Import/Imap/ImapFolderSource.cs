using System.Security.Cryptography;
using MailCluster.Admin.Migration.MailUploads;
using MailCluster.Import.Acls;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailKit;
using MailKit.Net.Imap;
using MimeKit;

namespace MailCluster.Import.Imap;

/// <summary>
/// A folder on the old IMAP server, read in UID order. The small messages of a batch are fetched with one command. A
/// large message is fetched in pieces into a temporary file.
/// </summary>
/// <param name="path">The folder's name on the old server.</param>
/// <param name="count">The message count that the server reported before the folder was opened.</param>
internal sealed class ImapFolderSource(ImapAccount account, string path, int count) : IMessageSource
{
    /// <summary>Messages up to this size are held in memory.</summary>
    private const int SmallOctets = 4 * 1024 * 1024;

    private const int HeadersPerFetch = 500;

    private const MessageSummaryItems Items = MessageSummaryItems.UniqueId | MessageSummaryItems.Flags
        | MessageSummaryItems.InternalDate | MessageSummaryItems.Size;

    private readonly Dictionary<uint, FetchedMessage> _fetched = [];
    private readonly ImapWindow _window = new();
    private List<IMessageSummary> _messages = [];
    private uint _uidValidity;
    private bool _isListed;

    /// <summary>On Gmail, selects the messages that belong to this folder.</summary>
    public GmailLabels? Labels { get; init; }

    /// <summary>On Gmail, this is also set for a folder that copies all its messages.</summary>
    public GmailLabels? Gmail { get; init; }

    public string Path => path;

    /// <summary>Set only for a folder that is read in windows.</summary>
    public FolderAttributes Attributes { get; init; }

    /// <summary>The download of a larger message is given up, so that it cannot be opened.</summary>
    public long MessageOctetsMax { get; set; } = long.MaxValue;

    /// <summary>A message is given up if the connection breaks this often during its download.</summary>
    public int AttemptsMax { get; set; } = int.MaxValue;

    /// <summary>True if the server has left messages out of the last window.</summary>
    public bool HasOmissions => _window.HasOmissions;

    public long Total => count;

    public uint UidValidity { get; private set; }

    /// <summary>Set for the inbox if its POP3 unique-ids are to be kept.</summary>
    public Pop3UniqueIds? UniqueIds { get; set; }

    public uint UidNext { get; private set; } = 1;

    public bool IsComplete => _isListed && Gmail?.IsComplete != false;

    public IReadOnlyList<string> Warnings { get; private set; } = [];

    public Task<List<AclEntry>?> ReadAclAsync(CancellationToken cancellationToken) =>
        account.ReadAclAsync(path, cancellationToken);

    public Task<SourceMetadata?> ReadMetadataAsync(bool isOfServer, CancellationToken cancellationToken) =>
        account.ReadMetadataAsync(isOfServer ? null : path, cancellationToken);

    public IReadOnlyList<UnreadName> UnreadNames { get; init; } = [];

    public IReadOnlyList<string> Places { get; init; } = [];

    public bool HasUidsOrKeywords => true;

    public bool IsRemote => true;

    public async Task OpenAsync(CancellationToken cancellationToken)
    {
        var items = Gmail is null ? Items : Items | MessageSummaryItems.GMailMessageId;
        var (opened, before, messages) = await account.ReadAsync(
            path,
            async folder => (folder, folder.Count, folder.Count == 0 ? []
                : await folder.FetchAsync(0, -1, new FetchRequest(items), cancellationToken)),
            cancellationToken);
        _uidValidity = opened.UidValidity;
        _messages = [.. messages.Where(message => message.UniqueId.Id > 0 && Labels?.Belongs(message, path) != false)
            .DistinctBy(static message => message.UniqueId.Id).OrderBy(static message => message.UniqueId.Id)];
        UidValidity = _messages.Count > 0 && _messages[^1].UniqueId.Id > ForeignUid.Most ? 0 : _uidValidity;
        UidNext = opened.UidNext is { Id: > 0 and <= ForeignUid.Most } next ? next.Id : 1;
        Gmail?.MarkListed(_messages);
        _isListed = messages.Count(static message => message.UniqueId.Id > 0) >= Math.Min(before, opened.Count);

        // A server may show a folder as empty if it has the index but cannot read the mail.
        (before, _isListed) = before == 0 && count > 0 && Gmail is null ? (count, false) : (before, _isListed);
        Warnings = [.. SourceFolder.NameWarnings(path.Split(opened.DirectorySeparator)), .. ListingWarnings(before)];
    }

    /// <summary>Replaces <see cref="OpenAsync"/>: <see cref="Read"/> then returns only the next few messages.</summary>
    /// <param name="after">The last UID of the previous window. It is ignored if the UIDVALIDITY has changed.</param>
    /// <exception cref="FolderFault">The server refuses the folder, or the folder no longer exists.</exception>
    public async Task OpenWindowAsync(uint uidValidity, uint after, CancellationToken cancellationToken)
    {
        var items = account.IsGmail
            ? Items | MessageSummaryItems.GMailMessageId | MessageSummaryItems.GMailLabels : Items;
        _messages = await account.ReadAsync(
            path,
            folder =>
            {
                _uidValidity = folder.UidValidity;
                return _window.ListAsync(folder, _uidValidity == uidValidity ? after : 0, items, cancellationToken);
            },
            cancellationToken);
        UidValidity = _uidValidity;
    }

    /// <summary>Frees the listing and the downloaded messages.</summary>
    public void CloseWindow()
    {
        _messages = [];
        Forget([]);
    }

    /// <summary>The size and the arrival date, which a move keeps too, are compared before the header.</summary>
    public string? IdentityOf(SourceMessage message) => HeaderIdentityOf(message);

    public static string? HeaderIdentityOf(SourceMessage message)
    {
        try
        {
            using var content = message.Open().Content;
            return IdentityOf(HeaderList.Load(content));
        }
        catch (FormatException)
        {
            return null;
        }
    }

    public async Task<Dictionary<string, string?>> IdentifyAsync(
        IReadOnlyList<SourceMessage> messages, CancellationToken cancellationToken)
    {
        Dictionary<uint, string?> found = [];
        foreach (var uids in messages.Select(static message => new UniqueId(message.Uid)).Chunk(HeadersPerFetch))
        {
            await InFolderAsync(
                async folder =>
                {
                    var request = new FetchRequest(MessageSummaryItems.UniqueId | MessageSummaryItems.Headers);
                    foreach (var summary in await folder.FetchAsync(uids, request, cancellationToken))
                    {
                        found[summary.UniqueId.Id] = IdentityOf(summary.Headers);
                    }
                },
                cancellationToken);
        }

        return messages.ToDictionary(static message => message.Key, message => found.GetValueOrDefault(message.Uid));
    }

    public async Task<IReadOnlyList<SourceMessage>> WithUniqueIdsAsync(
        IReadOnlyList<SourceMessage> messages, CancellationToken cancellationToken)
    {
        if (UniqueIds is null || messages.Count == 0)
        {
            return messages;
        }

        var ids = await MatchUniqueIdsAsync(messages, [], cancellationToken);
        return
        [
            .. messages.Select(message => message with
            {
                Origin = message.Origin with { UniqueId = ids.GetValueOrDefault(message.Key) },
                LacksUniqueId = !ids.ContainsKey(message.Key),
            }),
        ];
    }

    public async Task<Dictionary<string, string>> FindUniqueIdsAsync(
        IReadOnlyList<(SourceMessage Message, string IdHere)> messages, CancellationToken cancellationToken)
    {
        if (UniqueIds is null || messages.Count == 0)
        {
            return [];
        }

        HashSet<string> all;
        try
        {
            all = await UniqueIds.ListAsync(cancellationToken);
        }
        catch (SourceFault fault)
        {
            // The POP3 server may be stopped for the last pass. The verification decides whether that matters.
            throw new FolderFault(fault.Message);
        }

        SourceMessage[] others = [.. messages.Where(each => !all.Contains(each.IdHere)).Select(each => each.Message)];
        if (others.Length == 0)
        {
            return [];
        }

        return await MatchUniqueIdsAsync(others, [.. messages.Select(static each => each.IdHere)], cancellationToken);
    }

    public IEnumerable<SourceMessage> Read()
    {
        for (var index = 0; index < _messages.Count; index++)
        {
            var message = _messages[index];
            var uid = message.UniqueId.Id;
            var labels = Labels?.KeywordsOf(message) ?? GmailLabels.KeywordsOf(message, path);
            string[] keywords = [.. message.Keywords ?? Enumerable.Empty<string>(), .. labels];
            yield return new SourceMessage(
                $"{path}, UID {uid}",
                SourceKey.Of("imap", $"{account.User}\n{path}\n{_uidValidity}\n{uid}"),
                new MessageOrigin(
                    message.InternalDate ?? account.Time.GetUtcNow(), FlagsOf(message.Flags ?? MessageFlags.None),
                    null),
                message.Size ?? 0,
                Math.Min(index + 1, Total),
                () => _fetched.TryGetValue(uid, out var fetched) ? fetched.Open()
                    : throw new SourceFault("The old server did not return the message: it was deleted or is damaged."))
            {
                Uid = uid,
                GmailId = message.GMailMessageId,
                LacksDate = message.InternalDate is null,
                Keywords = [.. keywords.Where(UploadHeaders.IsKeyword)],
                LosesFlags = !keywords.All(UploadHeaders.IsKeyword),
            };
        }
    }

    public async Task FetchAsync(IReadOnlyList<SourceMessage> messages, CancellationToken cancellationToken)
    {
        Forget([.. messages.Select(static message => message.Uid)]);
        var missing = messages.Where(message => !_fetched.ContainsKey(message.Uid)).ToLookup(
            static message => message.Octets <= SmallOctets);
        if (missing[true].Any())
        {
            var uids = missing[true].Select(static message => new UniqueId(message.Uid)).ToList();
            await FetchSmallAsync(uids, cancellationToken);
        }

        foreach (var message in missing[false])
        {
            await FetchLargeAsync(new UniqueId(message.Uid), cancellationToken);
        }
    }

    public static string? IdentityOf(HeaderList? headers)
    {
        using var digest = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (var header in headers ?? [])
        {
            digest.AppendData([.. header.RawField, .. header.RawValue.Where(static octet => octet != '\r')]);
        }

        return headers is { Count: > 0 } ? SourceKey.Of("h", digest.GetHashAndReset()) : null;
    }

    private async Task<Dictionary<string, string>> MatchUniqueIdsAsync(
        IReadOnlyList<SourceMessage> messages, HashSet<string> used, CancellationToken cancellationToken)
    {
        var identities = await IdentifyAsync(messages, cancellationToken);
        return await UniqueIds!.FindAsync(
            messages.Where(message => identities[message.Key] is not null)
                .Select(message => (message.Key, identities[message.Key]!)),
            used, cancellationToken);
    }

    private IEnumerable<string> ListingWarnings(int announced)
    {
        if (!_isListed)
        {
            yield return $"the old server announced {announced} messages but listed {_messages.Count}.";
        }

        if (_messages.Count(static message => message.InternalDate is null) is > 0 and var undated)
        {
            yield return $"{undated} messages have no readable arrival date, and get today's.";
        }
    }

    private static MessageAttributes FlagsOf(MessageFlags flags) =>
        (flags.HasFlag(MessageFlags.Seen) ? MessageAttributes.Seen : 0)
        | (flags.HasFlag(MessageFlags.Answered) ? MessageAttributes.Answered : 0)
        | (flags.HasFlag(MessageFlags.Flagged) ? MessageAttributes.Flagged : 0)
        | (flags.HasFlag(MessageFlags.Deleted) ? MessageAttributes.Deleted : 0)
        | (flags.HasFlag(MessageFlags.Draft) ? MessageAttributes.Draft : 0);

    /// <summary>Dovecot disconnects at a damaged message, so the messages are then fetched one by one.</summary>
    private async Task FetchSmallAsync(List<UniqueId> uids, CancellationToken cancellationToken)
    {
        var isAnswered =
            await TryDownloadAsync(folder => FetchSmallAsync(folder, uids, cancellationToken), cancellationToken);
        if (isAnswered || uids.Count == 1)
        {
            return;
        }

        foreach (var uid in uids.Where(uid => !_fetched.ContainsKey(uid.Id)))
        {
            await FetchSmallAsync([uid], cancellationToken);
        }
    }

    /// <summary>
    /// Skips messages that the server cannot read, so that one broken message does not block the rest.
    /// </summary>
    private async Task FetchSmallAsync(ImapFolder folder, List<UniqueId> uids, CancellationToken cancellationToken)
    {
        try
        {
            await folder.GetStreamsAsync(
                uids,
                async (_, _, uid, stream, token) =>
                {
                    var octets = new MemoryStream();
                    await stream.CopyToAsync(octets, token);
                    _fetched[uid.Id] = new FetchedMessage(octets.ToArray());
                },
                cancellationToken);
        }
        catch (ImapCommandException fault) when (uids.Count > 1 && !ImapPacing.IsTemporary(fault))
        {
            foreach (var uid in uids.Where(uid => !_fetched.ContainsKey(uid.Id)))
            {
                await FetchSmallAsync(folder, [uid], cancellationToken);
            }
        }
        catch (ImapCommandException fault) when (!ImapPacing.IsTemporary(fault))
        {
            // The server lists this message but cannot return it. It is reported as skipped later.
        }
    }

    /// <summary>
    /// Downloads a large message. It is skipped if it is refused or deleted before the download ends.
    /// </summary>
    private async Task FetchLargeAsync(UniqueId uid, CancellationToken cancellationToken)
    {
        var file = new FetchedMessage();
        try
        {
            for (var octets = -1L; octets != file.Octets;)
            {
                octets = file.Octets;
                var from = (int)octets;
                if (octets > MessageOctetsMax || !await TryFetchAsync(
                    uid, from, SmallOctets, piece => file.WriteAsync(piece, from, cancellationToken),
                    cancellationToken))
                {
                    return;
                }
            }

            // Some servers return empty data for a deleted message, which looks like its end. Check that it exists.
            var isThere = false;
            if (await TryFetchAsync(uid, 0, 1, piece => Task.FromResult(isThere = piece.Length > 0), cancellationToken)
                && isThere)
            {
                (_fetched[uid.Id], file) = (file, null);
            }
        }
        finally
        {
            file?.Dispose();
        }
    }

    private async Task<bool> TryFetchAsync(
        UniqueId uid, int from, int octets, Func<Stream, Task> take, CancellationToken cancellationToken)
    {
        var isGiven = true;
        var isAnswered = await TryDownloadAsync(
            async folder =>
            {
                try
                {
                    await using var piece = await folder.GetStreamAsync(uid, from, octets, cancellationToken);
                    await take(piece);
                }
                catch (Exception fault) when (fault is MessageNotFoundException or ImapCommandException
                    && !ImapPacing.IsTemporary(fault))
                {
                    isGiven = false;
                }
            },
            cancellationToken);
        return isAnswered && isGiven;
    }

    /// <summary>Returns false if the folder can still be opened, but the download has failed too often.</summary>
    private async Task<bool> TryDownloadAsync(Func<ImapFolder, Task> download, CancellationToken cancellationToken)
    {
        var attempts = 0;
        await InFolderAsync(
            folder => ++attempts > AttemptsMax ? Task.CompletedTask : download(folder), cancellationToken);
        return attempts <= AttemptsMax;
    }

    private async Task InFolderAsync(Func<ImapFolder, Task> read, CancellationToken cancellationToken) =>
        await account.ReadAsync(
            path,
            async folder =>
            {
                if (folder.UidValidity != _uidValidity)
                {
                    throw new SourceFault($"{path} was recreated on the old server during the import. Run the import again.");
                }

                await read(folder);
                return true;
            },
            cancellationToken);

    private void Forget(HashSet<uint> wanted)
    {
        foreach (var uid in _fetched.Keys.Where(uid => !wanted.Contains(uid)).ToArray())
        {
            _fetched[uid].Dispose();
            _fetched.Remove(uid);
        }
    }
}
