using System.Text.Json.Serialization;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage.Stores.Migration.Settings;

namespace MailCluster.Storage.Backups;

/// <summary>
/// One step of a restore. Exactly one member is set. The order is: the start; then each domain, followed by its users
/// and its aliases; and after each user, that user's collections and messages. Ids are those of the backup.
/// </summary>
/// <param name="Newer">Wraps an uploaded item that 0.9.0 would misread. It refuses the wrapper as empty.</param>
internal sealed record BackupItem(
    BackupStart? Start = null, SavedDomain? Domain = null, SavedUser? User = null, SavedMessage? Message = null,
    SavedAlias[]? Aliases = null, SavedCollection? Collection = null, BackupItem? Newer = null);

/// <param name="Content">The bytes of a message. It need not be read, and is valid until the next entry.</param>
internal readonly record struct BackupEntry(BackupItem Item, Stream? Content = null);

/// <param name="History">The newest history id. A store that has the same one has given no id another meaning.</param>
/// <param name="NextAccount">Every account in the backup has a lower id.</param>
/// <param name="Mailbox">The one address to restore, or null for the whole tenant.</param>
/// <param name="Messages">The number of messages that follow.</param>
internal sealed record BackupStart(
    string History, long NextAccount, SavedTenant Tenant, string? Mailbox, long Messages)
{
    /// <summary>Null unless sealed passwords follow, which the node must be able to open.</summary>
    public BackupKey? PasswordKey { get; init; }

    /// <summary>If set, only the messages of this folder and its subfolders follow, and no collections.</summary>
    public string? Folder { get; init; }

    /// <summary>Returns true if the restore includes the folder of this name.</summary>
    public bool Includes(string folder) =>
        Folder is null || $"{FolderName.Normalize(folder)}/".StartsWith($"{Folder}/", StringComparison.Ordinal);
}

/// <summary>The ids of the keys under which a backup's passwords are sealed.</summary>
internal sealed record BackupKey(string DataKey, string MasterKeys)
{
    /// <summary>A restore changes no existing user, so a second one could not add the passwords.</summary>
    /// <returns>Why a store with this data key refuses the backup, or null.</returns>
    public string? RefusalBy(string? dataKey) => dataKey == DataKey ? null
        : $"The backup's passwords were sealed by another store, under the master key {MasterKeys}. Run the command "
            + "restore-backup with --file or --database, and name that key's file with --master-key. If the key is "
            + "lost, add --without-passwords instead.";
}

internal sealed record SavedTenant(long Id, string Name, SavedSettings Settings, SavedScript[] Scripts);

internal sealed record SavedDomain(long Id, string Name, SavedSettings Settings);

internal sealed record SavedUser(long Id, string LocalPart, bool IsSuspended, SavedSettings Settings)
{
    /// <summary>The addresses of the same tenant that the settings and scripts name.</summary>
    public SavedTarget[] Addresses { get; init; } = [];

    public SavedTarget[] Forwarding { get; init; } = [];

    public SavedScript[] Scripts { get; init; } = [];

    public SavedFolder[] Folders { get; init; } = [];

    /// <summary>The bodies of the messages that have the same date and size as a message with another body.</summary>
    public long[]? Twins { get; init; }
}

internal sealed record SavedFolder(int Id, string Name, string? SpecialUse, bool IsSubscribed);

/// <param name="Date">The time of arrival, in Unix milliseconds.</param>
/// <param name="CopiesIn">The folders that have a copy of this message, if there are several.</param>
internal sealed record SavedMessage(
    int Folder, uint Octets, long Date, MessageTraits Traits, MessageAttributes Flags, string[] Keywords,
    int[] CopiesIn)
{
    /// <summary>Null if the content of the entry is the message itself.</summary>
    public SavedSeal? Seal { get; init; }

    /// <summary>If set, the content of the entry is the shared body, which lacks this copy's delivery fields.</summary>
    public SavedHead? Head { get; init; }

    /// <summary>The id of the message's own body. It is 0 if the command line is of release 0.9.0.</summary>
    public long Body { get; init; }

    /// <summary>The folders with another body of this date and size. Only a restore of one folder sets it.</summary>
    public int[]? TwinsIn { get; init; }

    /// <summary>Why the backup cannot supply the content. The entry then has none.</summary>
    public string? Problem { get; init; }

    [JsonIgnore]
    public long SharedOctets => Octets - (long)(Head?.Added ?? 0);

    [JsonIgnore]
    public long ContentOctets => Problem is null ? Seal?.FrameOctets ?? SharedOctets : 0;
}

internal sealed record SavedAlias(string LocalPart, SavedTarget[] Targets);

/// <summary>A target of an alias or of forwarding, with the ids by which it is found after a rename.</summary>
/// <param name="Domain">0 unless the address is in a domain of the same tenant.</param>
/// <param name="Account">0 unless the address is a user in that domain.</param>
internal sealed record SavedTarget(string Address, long Domain = 0, long Account = 0);
