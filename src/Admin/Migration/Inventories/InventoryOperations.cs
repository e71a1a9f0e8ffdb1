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

            var subscribed = all.Subscribed.ToHashSet();
            var folders = all.Folders.Select(row => new InventoryFolderView(
                row.Id.Value, row.Name, row.SpecialUse, row.UidValidity.Value, subscribed.Contains(row.Name),
                row.UidNext.Value));
            var foundScripts = await ListScriptsAsync(SieveOwner.Of(user.Id.Mailbox), cancel);
            var active = await moves.FilterActiveAsync([user.Id.Value], cancel);
            var entries = await inventories.ListMetadataAsync(user.Id.Mailbox, cancel);
            var metadata = entries.Select(static entry =>
                new InventoryMetadata(entry.Folder, entry.Name, MessageDigester.OfValue(entry.Value)));
            return new InventoryView(HasLoggedIn: !active.IsEmpty, [.. folders], foundScripts, [.. metadata]);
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
            return await DigestInTimeAsync(user.Id.Mailbox, request, cancel);
        });

    private static InventoryMessageView ViewOf(InventoryRow row)
    {
        var message = row.Message;
        var systemFlags = SystemFlags.Where(flag => (message.Flags & flag) != 0).Select(static flag => $"\\{flag}");
        string? uniqueId = null;
        if (row.Folder == FolderId.Inbox.Value)
        {
            uniqueId = row.ForeignUniqueId ?? Invariant($"{message.Number.Value}");
        }

        return new(
            message.Number.Value, row.Folder, message.Uid.Value,
            Invariant($"{message.Body.Value:x}.{message.WireOctets:x}.{message.InternalDate:x}"),
            [.. systemFlags, .. row.Keywords], row.IsChanged,
            DateTimeOffset.FromUnixTimeMilliseconds(message.InternalDate).ToUnixTimeSeconds(), uniqueId);
    }

    private async Task<List<InventoryScript>> ListScriptsAsync(SieveOwner owner, CancellationToken cancel)
    {
        List<InventoryScript> found = [];
        foreach (var listed in await scripts.ListAsync(owner, cancel))
        {
            if (await scripts.GetAsync(owner, listed.Name, cancel) is { } script)
            {
                found.Add(new(script.Name, MessageDigester.OfValue(script.Content), script.IsActive));
            }
        }

        return found;
    }

    /// <summary>Digests the first message, and further ones until <see cref="DigestTime"/> has passed.</summary>
    private async Task<DigestResults> DigestInTimeAsync(
        MailboxId mailbox, DigestRequest request, CancellationToken cancel)
    {
        var since = time.GetTimestamp();
        var results = new List<DigestResult>();
        var found = await inventories.FindAsync(mailbox, [.. request.Numbers], cancel);
        var messages = found.ToDictionary(static message => message.Number.Value);
        var buffer = new byte[request.Content ? BodyLayout.ChunkOctets : BeginningOctets];
        foreach (var numbers in request.Numbers.Chunk(MessagesPerRead).TakeWhile(_ => HasTime()))
        {
            var beginnings = await ReadBeginningsAsync(
                [.. numbers.Where(messages.ContainsKey).Select(number => messages[number])], cancel);
            foreach (var number in numbers.TakeWhile(_ => HasTime()))
            {
                if (!messages.TryGetValue(number, out var message))
                {
                    results.Add(new(null, IsLost: false));
                    continue;
                }

                var beginning = beginnings.GetValueOrDefault(number);
                results.Add(await ReadAsync(message, beginning, request.Content, buffer, cancel));
            }
        }

        return new DigestResults(results);

        bool HasTime() => results.Count == 0 || time.GetElapsedTime(since) < DigestTime;
    }

    /// <summary>Reads ahead in one round trip. Messages that are left out of the result are read one by one.</summary>
    private async Task<Dictionary<long, ReadOnlyMemory<byte>>> ReadBeginningsAsync(
        FolderMessage[] messages, CancellationToken cancel)
    {
        var wanted = Array.ConvertAll(
            messages, static each => new BodyBeginning(each.Body, (int)Math.Min(each.Octets, BeginningOctets)));
        Dictionary<long, ReadOnlyMemory<byte>> found = [];
        if (wanted.Length == 0)
        {
            return found;
        }

        Memory<byte> rest = new byte[wanted.Sum(static each => each.Octets)];
        try
        {
            var count = await store.Bodies.ReadBeginningsAsync(wanted, rest, cancel);
            for (var index = 0; index < count; index++)
            {
                var length = wanted[index].Octets;
                found[messages[index].Number.Value] = rest[..length];
                rest = rest[length..];
            }
        }
        catch (StoreUnavailableException failure) when (failure.IsBodyUnreadable())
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
            long done = beginning.Length;
            while (done < message.Octets && (withContent || !digester.HasHeader))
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
