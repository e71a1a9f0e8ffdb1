using System.Text;
using MailCluster.Admin.Migration.MailUploads;
using MailCluster.Shared.Mailboxes.Folders;
using MailKit;

namespace MailCluster.Import.Imap;

/// <summary>
/// Gives each Gmail message one folder. Gmail lists a message under every label and again in All Mail, always with the
/// same X-GM-MSGID. The message goes to the first of these folders, and its other labels become keywords.
/// </summary>
internal sealed class GmailLabels
{
    private const FolderAttributes Builtin = FolderAttributes.Inbox | FolderAttributes.Sent | FolderAttributes.Drafts
        | FolderAttributes.Trash | FolderAttributes.Junk | FolderAttributes.All;

    private readonly Dictionary<ulong, (string Path, string[] Keywords)> _messages = [];
    private readonly Dictionary<string, int> _counts = [];
    private readonly HashSet<ulong> _listed = [];
    private bool _hasAllMail;

    /// <summary>
    /// False if a message may be in no folder's listing: it has lost its label since the folders were read, or All Mail
    /// is hidden. It is known after all folders have been listed.
    /// </summary>
    public bool IsComplete => _hasAllMail && _listed.Count == _messages.Count;

    /// <summary>
    /// Reads which messages each folder has. The labels alone would not show which folders are hidden.
    /// </summary>
    public static async Task<GmailLabels> ReadAsync(
        ImapAccount account, IEnumerable<(string Path, FolderAttributes Attributes)> folders,
        CancellationToken cancellationToken)
    {
        var labels = new GmailLabels();
        foreach (var (path, attributes) in folders.OrderBy(static folder => RankOf(folder.Attributes)))
        {
            try
            {
                var messages = await account.ReadAsync(
                    path,
                    async folder => folder.Count == 0 ? [] : await folder.FetchAsync(
                        0, -1, new FetchRequest(MessageSummaryItems.GMailMessageId), cancellationToken),
                    cancellationToken);
                labels.Add(path, (attributes & Builtin) == 0 ? [KeywordOf(path)] : [], messages);
                labels._hasAllMail |= attributes.HasFlag(FolderAttributes.All);
            }
            catch (FolderFault)
            {
                // The folder is reported when it is imported. Its messages go to their other folders.
            }
        }

        return labels;
    }

    /// <summary>Returns the name without the level "[Gmail]". All Mail becomes Archive.</summary>
    /// <param name="taken">
    /// The names of all folders. A label keeps its name if a built-in folder would get it too.
    /// </param>
    public static string NameOf(string name, FolderAttributes attributes, IEnumerable<string> taken)
    {
        var plain = attributes.HasFlag(FolderAttributes.All) ? "Archive"
            : (attributes & Builtin) != 0 ? name[(name.LastIndexOf(FolderName.Separator) + 1)..] : name;
        return taken.Contains(plain, StringComparer.OrdinalIgnoreCase) ? name : plain;
    }

    /// <summary>The number of messages that belong to this folder.</summary>
    public int CountOf(string path) => _counts.GetValueOrDefault(path);

    /// <summary>
    /// A message that has arrived since the folders were read belongs to the first one that shows it.
    /// </summary>
    public bool Belongs(IMessageSummary message, string path) => message.GMailMessageId is not { } id
        || _messages.TryAdd(id, (path, [])) || _messages[id].Path == path;

    /// <summary>Records the messages that a folder imports.</summary>
    public void MarkListed(IEnumerable<IMessageSummary> messages) => _listed.UnionWith(
        messages.Select(static message => message.GMailMessageId).OfType<ulong>().Where(_messages.ContainsKey));

    public IEnumerable<string> KeywordsOf(IMessageSummary message) =>
        message.GMailMessageId is { } id && _messages.TryGetValue(id, out var found) ? found.Keywords : [];

    /// <summary>Returns the keywords of a message from its X-GM-LABELS, without that of its own folder.</summary>
    public static IEnumerable<string> KeywordsOf(IMessageSummary message, string path) =>
        (message.GMailLabels ?? []).Where(label => !label.StartsWith('\\') && label != path).Select(KeywordOf);

    /// <summary>A message goes to that of its folders which has the lowest rank.</summary>
    public static int RankOf(FolderAttributes attributes) => attributes.HasFlag(FolderAttributes.Inbox) ? 0
        : attributes.HasFlag(FolderAttributes.All) ? 3 : (attributes & Builtin) != 0 ? 1 : 2;

    /// <summary>
    /// A keyword is ASCII without spaces, so other letters are encoded as in folder names (RFC 3501 §5.1.3).
    /// </summary>
    public static string KeywordOf(string label)
    {
        var keyword = new StringBuilder();
        for (var rest = label.AsSpan(); !rest.IsEmpty;)
        {
            var length = rest.IndexOfAnyInRange('\0', '\x7F') is >= 0 and var at ? at : rest.Length;
            var run = rest[..Math.Max(length, 1)].ToString();
            var encoded = Convert.ToBase64String(Encoding.BigEndianUnicode.GetBytes(run)).TrimEnd('=');
            keyword.Append(length > 0 ? $"&{encoded.Replace('/', ',')}-"
                : run == "&" ? "&-" : UploadHeaders.IsKeyword(run) ? run : "_");
            rest = rest[run.Length..];
        }

        return keyword.ToString();
    }

    private void Add(string path, string[] keywords, IEnumerable<IMessageSummary> messages)
    {
        foreach (var id in messages.Select(static message => message.GMailMessageId).OfType<ulong>().Distinct())
        {
            if (_messages.TryAdd(id, (path, [])))
            {
                _counts[path] = CountOf(path) + 1;
            }
            else if (keywords.Length > 0)
            {
                _messages[id] = (_messages[id].Path, [.. _messages[id].Keywords, .. keywords]);
            }
        }
    }
}
