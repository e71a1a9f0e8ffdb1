using System.Text.Json.Serialization;
using MailCluster.Import.Acls;
using MailCluster.Import.Passes;

namespace MailCluster.Import;

/// <param name="Name">Identifies the message in the source.</param>
internal sealed record SkippedMessage(string Name, string Reason);

/// <param name="Imported">The number of messages that this run imported.</param>
/// <param name="KeepsUids">
/// True if the old UIDs were kept, so that clients need not download the folder again. Null if the source had no UIDs
/// or was not read to the end.
/// </param>
internal sealed record ImportedFolder(string Name, long Imported, bool? KeepsUids)
{
    public long SourceMessages { get; init; }

    /// <summary>The size at the source, where messages may be compressed or have shorter line ends.</summary>
    public long SourceOctets { get; init; }

    /// <summary>The name of the folder here, or null if there is none.</summary>
    public string? Target { get; init; }

    /// <summary>The number of messages in the folder here after the pass, including its own mail.</summary>
    public long Messages { get; init; }

    /// <summary>Their size as IMAP reports it.</summary>
    public long Octets { get; init; }
}

internal sealed record FolderRename(string From, string To);

/// <summary>The results of importing one mailbox.</summary>
internal sealed record ImportReport(string Mailbox, string Source, bool DryRun)
{
    /// <summary>The maximum number of skipped messages that are listed; further ones are only counted.</summary>
    public const int NamedMax = 1000;

    /// <summary>Messages imported by this run. A dry run without --mirror also counts earlier ones.</summary>
    public long Imported { get; set; }

    /// <summary>The total size of the imported messages in the source, in bytes.</summary>
    public long Octets { get; set; }

    /// <summary>Messages that an earlier run had already imported.</summary>
    public long AlreadyThere { get; set; }

    /// <summary>Those of <see cref="AlreadyThere"/> that had come by another way, and were found by this run.</summary>
    public long Recognized { get; set; }

    /// <summary>Entries of IMAP METADATA that were set or removed.</summary>
    public long Metadata { get; set; }

    /// <summary>Messages that got the flags that they now have at the source.</summary>
    public long Flagged { get; set; }

    /// <summary>Messages that got the arrival date or the POP3 unique-id that they have at the source.</summary>
    public long Corrected { get; set; }

    /// <summary>Messages that followed a move at the source.</summary>
    public long Moved { get; set; }

    /// <summary>Messages that --mirror has deleted.</summary>
    public long Deleted { get; set; }

    /// <summary>Messages that were changed here and at the source. They stay as they are here.</summary>
    public long ChangedOnBothSides { get; set; }

    /// <summary>Messages that an earlier version imported. Their changes at the source are not followed.</summary>
    public long NotFollowed { get; set; }

    /// <summary>Messages that have another UID than at the source, although their folder has its UIDVALIDITY.</summary>
    public long WithNewUid { get; set; }

    /// <summary>Subscriptions that followed a change at the source.</summary>
    public long Subscriptions { get; set; }

    public List<FolderRename> Renamed { get; } = [];

    public List<string> DeletedFolders { get; } = [];

    /// <summary>The first warnings about what was dropped or altered, other than whole messages.</summary>
    public List<string> Warnings { get; } = [];

    /// <summary>See <see cref="MessageNote.Source"/>.</summary>
    [JsonIgnore]
    public string SourceId =>
        SourceKey.Short(Path.Exists(Source) ? Path.TrimEndingDirectorySeparator(Path.GetFullPath(Source)) : Source);

    [JsonIgnore]
    public SourceSharing Sharing { get; set; }

    /// <summary>True once the deletions of --mirror have run.</summary>
    [JsonIgnore]
    public bool IsMirror { get; set; }

    [JsonIgnore]
    public bool IsInboxOnly { get; set; }

    /// <summary>If true, a message whose POP3 unique-id is taken gets a new one instead of being skipped.</summary>
    [JsonIgnore]
    public bool ReplacesTakenIds { get; set; }

    /// <summary>Messages that got a new POP3 unique-id, although the old ids were requested.</summary>
    public long WithoutUniqueId { get; set; }

    /// <summary>Messages that lost flags or keywords that could not be stored.</summary>
    public long WithoutFlags { get; set; }

    /// <summary>Entries left out on purpose: deleted messages and internal data of the old mail software.</summary>
    public long LeftOut { get; set; }

    /// <summary>Folders of the source that were not read.</summary>
    public IReadOnlyList<string> OtherFolders { get; set; } = [];

    /// <summary>The folders that were read.</summary>
    public List<ImportedFolder> Folders { get; } = [];

    /// <summary>The user's Sieve scripts.</summary>
    public List<ImportedScript> Scripts { get; } = [];

    /// <summary>The rights on folders that this run has granted, changed or ended.</summary>
    public List<ImportedShare> Shares { get; } = [];

    /// <summary>The addresses here by the logins on the old server, for the users that its ACLs name.</summary>
    [JsonIgnore]
    public IReadOnlyDictionary<string, string> MailboxesByLogin { get; set; } = new Dictionary<string, string>();

    public long SkippedCount { get; private set; }

    /// <summary>The first skipped messages, with the reasons.</summary>
    public List<SkippedMessage> Skipped { get; } = [];

    public void Warn(string text)
    {
        if (Warnings.Count < NamedMax)
        {
            Warnings.Add(text);
        }
    }

    public void Skip(string name, string reason)
    {
        SkippedCount++;
        if (Skipped.Count < NamedMax)
        {
            Skipped.Add(new SkippedMessage(name, reason));
        }
    }
}

/// <summary>The results of importing a list of accounts.</summary>
/// <param name="Failed">Accounts whose import failed or was incomplete.</param>
internal sealed record AccountReports(IReadOnlyList<ImportReport> Accounts, IReadOnlyList<SkippedMessage> Failed);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, WriteIndented = true)]
[JsonSerializable(typeof(ImportReport))]
[JsonSerializable(typeof(AccountReports))]
internal sealed partial class ImportJson : JsonSerializerContext;
