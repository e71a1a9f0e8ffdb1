using System.Text.Json.Serialization.Metadata;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.ImportPasses;
using MailCluster.Admin.Migration.MailUploads;
using MailCluster.Frontend.Admin;

namespace MailCluster.Import.Passes;

/// <summary>Sends the requests of a pass and, except for uploads, repeats them while the node is down.</summary>
/// <exception cref="CommandException">Thrown by any method if the node refuses or does not answer.</exception>
internal sealed class PassClient(AdminClient client, TimeProvider time, string mailbox) : IImportTarget
{
    private readonly string _path = $"mailboxes/{AdminClient.Escape(mailbox)}";

    public Task<UploadAnswer> UploadAsync(
        MultipartContent messages, long octets, CancellationToken cancellationToken) =>
        client.PostAsync($"{_path}/messages", messages, octets, UploadJson.Default.UploadAnswer, cancellationToken);

    public Task<long> MoveAsync(IReadOnlyList<MovedMessage> moves, CancellationToken cancellationToken) =>
        ChangeAsync(moves, static part => new(Moves: part), cancellationToken);

    public Task<PassFolders> ListFoldersAsync(CancellationToken cancellationToken) => AskAsync(
        () => client.GetAsync($"{_path}/pass/folders", PassJson.Default.PassFolders, cancellationToken),
        cancellationToken);

    public Task<List<MarkView>> ListMarksAsync(CancellationToken cancellationToken) =>
        ListMarksAsync(null, cancellationToken);

    public async Task<List<MarkView>> ListMarksAsync(string? after, CancellationToken cancellationToken)
    {
        List<MarkView> marks = [];
        do
        {
            var query = new UrlQuery($"{_path}/pass/marks").Add("after", after);
            var page = await AskAsync(
                () => client.GetAsync(query, PassJson.Default.MarkPage, cancellationToken), cancellationToken);
            marks.AddRange(page.Items);
            after = page.Next;
        }
        while (after is not null);
        return marks;
    }

    public async Task<List<PresentMessage>> ListMessagesAsync(CancellationToken cancellationToken)
    {
        List<PresentMessage> messages = [];
        for (long? after = 0; after is not null;)
        {
            var page = await GetAsync(
                FormattableString.Invariant($"messages?after={after}"), PassJson.Default.PresentPage,
                cancellationToken);
            messages.AddRange(page.Items);
            after = page.Next;
        }

        return messages;
    }

    /// <summary>Returns the <see cref="ContentDigest"/> of each message, in order.</summary>
    public async Task<List<string>> DigestAsync(List<long> numbers, CancellationToken cancellationToken)
    {
        List<string> digests = [];
        while (digests.Count < numbers.Count)
        {
            var part = string.Join(',', numbers.Skip(digests.Count).Take(PassLookups.ItemsMax));
            digests.AddRange(
                (await GetAsync($"digests?numbers={part}", PassJson.Default.ContentDigests, cancellationToken)).Items);
        }

        return digests;
    }

    public async Task<List<MarkOwner>> FindOwnersAsync(IEnumerable<string> keys, CancellationToken cancellationToken)
    {
        List<MarkOwner> owners = [];
        foreach (var part in keys.Chunk(PassLookups.ItemsMax))
        {
            owners.AddRange((await GetAsync(
                $"owners?keys={string.Join(',', part)}", PassJson.Default.MarkOwners, cancellationToken)).Items);
        }

        return owners;
    }

    public Task<MetadataEntries> ListMetadataAsync(CancellationToken cancellationToken) =>
        GetAsync("metadata", PassJson.Default.MetadataEntries, cancellationToken);

    public Task WriteAsync(IEnumerable<ChangedMark> marks, CancellationToken cancellationToken) =>
        ChangeAsync(marks, static part => new(Marks: part), cancellationToken);

    public Task PrepareAsync(IEnumerable<WantedFolder> folders, CancellationToken cancellationToken) => AskAsync(
        () => client.PostAsync(
            $"{_path}/folders", new WantedFolders([.. folders]) { Merges = true }, UploadJson.Default.WantedFolders,
            UploadJson.Default.FolderViews, cancellationToken),
        cancellationToken);

    /// <summary>Sends the items in parts, and nothing if there are none.</summary>
    /// <returns>The number of messages and folders that were changed.</returns>
    public async Task<long> ChangeAsync<T>(
        IEnumerable<T> items, Func<T[], PassChanges> changesOf, CancellationToken cancellationToken)
    {
        var changed = 0L;
        foreach (var part in items.Chunk(PassOperations.ChangesMax))
        {
            changed += (await AskAsync(
                () => client.PostAsync(
                    $"{_path}/pass/changes", changesOf(part), PassJson.Default.PassChanges, PassJson.Default.PassResult,
                    cancellationToken),
                cancellationToken)).Changed;
        }

        return changed;
    }

    public Task<PassResult> CorrectAsync(PassCorrections corrections, CancellationToken cancellationToken) => AskAsync(
        () => client.PostAsync(
            $"{_path}/pass/corrections", corrections, PassJson.Default.PassCorrections, PassJson.Default.PassResult,
            cancellationToken),
        cancellationToken);

    public async Task<bool> KeepUidsAsync(SourceUids uids, CancellationToken cancellationToken) => (await AskAsync(
        () => client.PostAsync(
            $"{_path}/pass/uids", uids, PassJson.Default.SourceUids, PassJson.Default.UidResult, cancellationToken),
        cancellationToken)).IsKept;

    private Task<T> GetAsync<T>(string what, JsonTypeInfo<T> type, CancellationToken cancellationToken) =>
        AskAsync(() => client.GetAsync($"{_path}/pass/{what}", type, cancellationToken), cancellationToken);

    private Task<T> AskAsync<T>(Func<Task<T>> ask, CancellationToken cancellationToken) =>
        NodeRetry.RunAsync(ask, time, cancellationToken);
}
