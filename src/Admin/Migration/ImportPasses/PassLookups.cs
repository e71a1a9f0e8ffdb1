using System.Globalization;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Migration.Exports;
using MailCluster.Admin.Migration.MailUploads;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage.Stores.Migration;

namespace MailCluster.Admin.Migration.ImportPasses;

/// <summary>Tells an import what is here already, where the mailbox's own marks do not show it.</summary>
internal sealed class PassLookups(CallerDirectory lookup, IMailStore store, ImportMarkStore marks, TimeProvider time)
{
    /// <summary>This many keys or numbers fit into a request line.</summary>
    public const int ItemsMax = 100;

    private const int MessagesPerPage = 5000;

    /// <summary>A request begins no further message after this time.</summary>
    private static readonly TimeSpan DigestTime = TimeSpan.FromSeconds(10);

    private static readonly Refusal InvalidList =
        Refusal.Invalid("The list", $"Give at most {ItemsMax} valid entries, separated by commas.");

    public Task<Outcome<PresentPage>> ListMessagesAsync(
        Caller caller, string address, long after, CancellationToken cancel) =>
        lookup.Mailbox(caller, Permission.ChangeHost, address, cancel).RunAsync<PresentPage>(async user =>
        {
            var rows = await marks.ListMessagesAsync(user.Id.Mailbox, after, MessagesPerPage, cancel);
            return new PresentPage(
                [.. rows.Select(static row => new PresentMessage(
                    PassOperations.ViewOf(row), row.Message.Octets, row.Message.InternalDate / 1000))],
                rows.Length == MessagesPerPage ? rows[^1].Message.Number.Value : null);
        });

    public Task<Outcome<ContentDigests>> DigestAsync(
        Caller caller, string address, string? numbers, CancellationToken cancel) =>
        lookup.Mailbox(caller, Permission.ChangeHost, address, cancel).RunAsync<ContentDigests>(async user =>
        {
            var wanted = Array.ConvertAll(
                numbers?.Split(',') ?? [],
                static text => long.TryParse(text, CultureInfo.InvariantCulture, out var number) ? number : 0);
            if (wanted.Length > ItemsMax || wanted.Contains(0))
            {
                return InvalidList;
            }

            using var share = new BulkReads(user.Tenant);
            var found = (await marks.FindAsync(user.Id.Mailbox, wanted, cancel))
                .ToDictionary(static row => row.Message.Number.Value, static row => row.Message);
            var (bodies, since) = (new ExportedBodies(store.Bodies, cancel), time.GetTimestamp());
            List<string> digests = [];
            foreach (var number in wanted.TakeWhile((_, at) => at == 0 || time.GetElapsedTime(since) < DigestTime))
            {
                digests.Add(found.TryGetValue(number, out var message) ? await DigestAsync(bodies, message) : "");
            }

            return new ContentDigests(digests);
        });

    public Task<Outcome<MarkOwners>> FindOwnersAsync(
        Caller caller, string address, string? keys, CancellationToken cancel) =>
        lookup.Mailbox(caller, Permission.ChangeHost, address, cancel).RunAsync<MarkOwners>(async user =>
        {
            var wanted = keys?.Split(',') ?? [];
            if (wanted.Length > ItemsMax || !wanted.All(UploadHeaders.IsKey))
            {
                return InvalidList;
            }

            var rows = await marks.FindOwnersAsync(user.Id.Mailbox, wanted, cancel);
            return new MarkOwners([.. rows.Select(static row => new MarkOwner(row.Key, row.Note, row.Address))]);
        });

    public Task<Outcome<MetadataEntries>> ListMetadataAsync(Caller caller, string address, CancellationToken cancel) =>
        lookup.Mailbox(caller, Permission.ChangeHost, address, cancel).RunAsync<MetadataEntries>(async user =>
            new MetadataEntries([.. (await marks.ListMetadataAsync(user.Id.Mailbox, cancel))
                .Select(static row => new MetadataEntry(row.Folder, row.Name, row.Value))]));

    private static async Task<string> DigestAsync(ExportedBodies bodies, FolderMessage message)
    {
        if (await bodies.OpenAsync(message) is not { } pieces)
        {
            return "";
        }

        using var digest = new ContentDigest();
        await foreach (var piece in pieces)
        {
            digest.Add(piece.Span);
        }

        return digest.Finish();
    }
}
