using MailCluster.Admin.Migration.ImportPasses;
using MailCluster.Import.Passes;

namespace MailCluster.Import.Recognition;

/// <summary>
/// A key names neither the host nor the Maildir, so that both can change. If another source has used a key for another
/// message, this source's message gets a key of its own.
/// </summary>
internal static class KeyCollisions
{
    private const string Kind = "other";
    private const int SampleSize = 16;

    public static string OwnKeyOf(string source, SourceMessage message) =>
        SourceKey.Of(Kind, $"{source}\n{message.Key}");

    /// <exception cref="FolderFault">A folder cannot be read.</exception>
    public static async Task ResolveAsync(
        string source, IReadOnlyList<ListedFolder> listed, List<MarkView> marks, CancellationToken cancellationToken)
    {
        var foreign = marks.Where(mark => mark.Note?.Contains(source, StringComparison.Ordinal) == false)
            .ToDictionary(static mark => mark.Key, static mark => MessageNote.Parse(mark.Note));
        var keys = marks.Select(static mark => mark.Key)
            .Where(static key => key.StartsWith(Kind, StringComparison.Ordinal)).ToHashSet();
        foreach (var folder in foreign.Values.Any(static note => note is not null) || keys.Count > 0 ? listed : [])
        {
            var isResolved = folder.Messages.ToLookup(message => keys.Contains(OwnKeyOf(source, message)));
            var shared = isResolved[false].Where(message => foreign.GetValueOrDefault(message.Key) is not null);
            var colliding = await FindAsync(folder, [.. shared.Where((message, at) =>
                at < SampleSize || foreign[message.Key]!.Hint != MessageNote.HintOf(folder.Source, message))]);
            colliding = colliding.Count > 0 ? await FindAsync(folder, [.. shared]) : colliding;
            colliding.UnionWith(isResolved[true].Select(static message => message.Key));
            folder.Messages =
            [
                .. folder.Messages.Select(message => colliding.Contains(message.Key)
                    ? message with { Key = OwnKeyOf(source, message), EarlierKeys = [] } : message),
            ];
        }

        // If an identity differs only in its kind, the message is then recognized by its content.
        async Task<HashSet<string>> FindAsync(ListedFolder folder, SourceMessage[] messages) =>
        [
            .. from pair in await folder.Source.IdentifyAsync(messages, cancellationToken)
            where pair.Value is not null && pair.Value != foreign[pair.Key]!.Identity
            select pair.Key,
        ];
    }
}
