using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage.Stores.Migration;
using static System.FormattableString;

namespace MailCluster.Admin.Migration.Inventories;

/// <summary>Lists what a mailbox contains, for "move verify". It reveals digests of the content only.</summary>
internal sealed class InventoryOperations(
    CallerDirectory lookup, IMailStore store, InventoryStore inventories, MoveStore moves, ISieveScripts scripts,
    TimeProvider time)
{
    public const int DigestsMax = 500;

    private const int MessagesPerPage = 5000;
    private const int MessagesPerRead = 100;

    /// <summary>This much of a large message is in its row or its pack, and does not need its own object.</summary>
    private const int BeginningOctets = 8 * 1024;

    /// <summary>A request begins no further message after this time.</summary>
    private static readonly TimeSpan DigestTime = TimeSpan.FromSeconds(10);

    private static readonly MessageAttributes[] SystemFlags = Enum.GetValues<MessageAttributes>();

    public Task<Outcome<InventoryView>> FindAsync(Caller caller, string address, CancellationToken cancel) =>
        lookup.Mailbox(caller, Permission.ChangeHost, address, cancel).RunAsync<InventoryView>(async user =>
        {
            if (await store.Folders.ListAsync(user.Id.Mailbox, withCounts: false, cancel) is not { } all)
            {
                return Refusal.NotFound("mailbox", address);
            }

            var (subscribed, owner) = (all.Subscribed.ToHashSet(), SieveOwner.Of(user.Id.Mailbox));
            List<InventoryScript> found = [];
            foreach (var listed in await scripts.ListAsync(owner, cancel))
            {
                if (await scripts.GetAsync(owner, listed.Name, cancel) is { } script)
                {
                    found.Add(new(script.Name, MessageDigester.OfValue(script.Content), script.IsActive));
                }
            }

            return new InventoryView(
                !(await moves.FilterActiveAsync([user.Id.Value], cancel)).IsEmpty,
                [.. all.Folders.Select(row => new InventoryFolderView(
                    row.Id.Value, row.Name, row.SpecialUse, row.UidValidity.Value, subscribed.Contains(row.Name),
                    row.UidNext.Value))],
                found,
                [.. (await inventories.ListMetadataAsync(user.Id.Mailbox, cancel)).Select(static entry =>
                    new InventoryMetadata(entry.Folder, entry.Name, MessageDigester.OfValue(entry.Value)))]);
        });

    public Task<Outcome<InventoryPage>> ListMessagesAsync(
        Caller caller, string address, long after, CancellationToken cancel) =>
        lookup.Mailbox(caller, Permission.ChangeHost, address, cancel).RunAsync<InventoryPage>(async user =>
        {
            using var share = new BulkReads(user.Tenant);
            var rows = await inventories.ListMessagesAsync(user.Id.Mailbox, after, MessagesPerPage, cancel);
            return new InventoryPage(
                [.. rows.Select(ViewOf)], rows.Length == MessagesPerPage ? rows[^1].Message.Number.Value : null);
        });

    public Task<Outcome<DigestResults>> DigestAsync(
        Caller caller, string address, DigestRequest request, CancellationToken cancel) =>
        lookup.Mailbox(caller, Permission.ChangeHost, address, cancel).RunAsync<DigestResults>(async user =>
        {
            if (request.Numbers.Count > DigestsMax)
            {
                return Refusal.Invalid("The list of messages", $"Send at most {DigestsMax} numbers.");
            }

            using var share = new BulkReads(user.Tenant);
            var (since, results) = (time.GetTimestamp(), new List<DigestResult>());
            var messages = (await inventories.FindAsync(user.Id.Mailbox, [.. request.Numbers], cancel))
                .ToDictionary(static message => message.Number.Value);
            var buffer = new byte[request.Content ? BodyLayout.ChunkOctets : BeginningOctets];
            foreach (var numbers in request.Numbers.Chunk(MessagesPerRead).TakeWhile(_ => HasTime()))
            {
                var beginnings = await ReadBeginningsAsync(
                    [.. numbers.Where(messages.ContainsKey).Select(number => messages[number])], cancel);
                foreach (var number in numbers.TakeWhile(_ => HasTime()))
                {
                    results.Add(!messages.TryGetValue(number, out var message) ? new(null, IsLost: false)
                        : await ReadAsync(
                            message, beginnings.GetValueOrDefault(number), request.Content, buffer, cancel));
                }
            }

            return new DigestResults(results);

            bool HasTime() => results.Count == 0 || time.GetElapsedTime(since) < DigestTime;
        });

    private static InventoryMessageView ViewOf(InventoryRow row) => new(
        row.Message.Number.Value, row.Folder, row.Message.Uid.Value,
        Invariant($"{row.Message.Body.Value:x}.{row.Message.WireOctets:x}.{row.Message.InternalDate:x}"),
        [
            .. SystemFlags.Where(flag => (row.Message.Flags & flag) != 0).Select(static flag => $"\\{flag}"),
            .. row.Keywords,
        ],
        row.IsChanged, DateTimeOffset.FromUnixTimeMilliseconds(row.Message.InternalDate).ToUnixTimeSeconds(),
        row.Folder == FolderId.Inbox.Value ? row.ForeignUniqueId ?? Invariant($"{row.Message.Number.Value}") : null);

    /// <summary>Reads ahead in one round trip. Messages that are left out of the result are read one by one.</summary>
    private async Task<Dictionary<long, ReadOnlyMemory<byte>>> ReadBeginningsAsync(
        FolderMessage[] messages, CancellationToken cancel)
    {
        var wanted = Array.ConvertAll(
            messages, static each => new BodyBeginning(each.Body, (int)Math.Min(each.Octets, BeginningOctets)));
        Memory<byte> rest = new byte[wanted.Sum(static each => each.Octets)];
        Dictionary<long, ReadOnlyMemory<byte>> found = [];
        try
        {
            var count = wanted.Length == 0 ? 0 : await store.Bodies.ReadBeginningsAsync(wanted, rest, cancel);
            for (var index = 0; index < count; rest = rest[wanted[index++].Octets..])
            {
                found[messages[index].Number.Value] = rest[..wanted[index].Octets];
            }
        }
        catch (StoreUnavailableException failure) when (failure.IsBodyLost())
        {
            // The single reads find out which body is lost.
        }

        return found;
    }

    private async Task<DigestResult> ReadAsync(
        FolderMessage message, ReadOnlyMemory<byte> beginning, bool withContent, byte[] buffer,
        CancellationToken cancel)
    {
        using var digester = new MessageDigester(withContent);
        digester.Add(beginning.Span);
        try
        {
            for (long done = beginning.Length; done < message.Octets && (withContent || !digester.HasHeader);)
            {
                var count = await store.Bodies.ReadAsync(message.Body, done, buffer, cancel);
                if (count == 0)
                {
                    return new(null, IsLost: true);
                }

                digester.Add(buffer.AsSpan(0, count));
                done += count;
            }

            return new(digester.Finish() with { Octets = message.WireOctets }, IsLost: false);
        }
        catch (StoreUnavailableException failure)
        {
            if (!failure.IsBodyLost() && await store.Bodies.ExistsAsync(message.Body, cancel))
            {
                throw;
            }

            return new(null, IsLost: true);
        }
    }
}
