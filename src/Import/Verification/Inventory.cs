using MailCluster.Admin.Migration.Inventories;

namespace MailCluster.Import.Verification;

/// <summary>Reads one side of the move of one mailbox.</summary>
internal interface IInventoryReader
{
    /// <summary>Lists the mailbox. This is quick, because it need not read any message.</summary>
    /// <exception cref="SourceFault">The mailbox as a whole cannot be read.</exception>
    Task<Inventory> ListAsync(CancellationToken cancel);

    /// <summary>Gives each message a digest or a fault. A message that was deleted meanwhile gets neither.</summary>
    Task DigestAsync(IReadOnlyList<InventoryMessage> messages, bool withContent, CancellationToken cancel);

    /// <summary>Ends the reader's connection, if it has one.</summary>
    void Close()
    {
    }
}

/// <summary>The content of a mailbox on one side of a move.</summary>
internal sealed class Inventory
{
    public List<InventoryFolder> Folders { get; } = [];

    public List<InventoryMessage> Messages { get; } = [];

    /// <summary>Null if scripts are not to be compared.</summary>
    public List<InventoryScript>? Scripts { get; set; }

    public List<InventoryMetadata> Metadata { get; } = [];

    /// <summary>False if the side may have metadata that it does not show.</summary>
    public bool ShowsMetadata { get; set; }

    /// <summary>The things that could not be listed, or that do not belong to the mailbox.</summary>
    public List<Difference> Findings { get; } = [];

    /// <summary>True if a digest without the content rests on what a server says about the message.</summary>
    public bool IsReported { get; init; }

    public bool HasLoggedIn { get; init; }

    /// <summary>The answer to POP3's UIDL, if the side cannot tell which message has which unique-id.</summary>
    public HashSet<string>? UniqueIds { get; set; }

    /// <summary>Why <see cref="UniqueIds"/> could not be read.</summary>
    public string? UniqueIdFault { get; set; }

    /// <summary>True if the operator has not named the format of the unique-ids, so that it is a guess.</summary>
    public bool LacksUniqueIdFormat { get; init; }

    /// <summary>Returns false for the entries that a server maintains itself.</summary>
    public static bool IsUserMetadata(string name, bool isOfServer) => name.ToLowerInvariant().Split('/') switch
    {
        [_, _, "specialuse"] or [_, _, "vendor", "vendor.dovecot" or "cmu", ..] => false,
        [_, "shared", ..] => !isOfServer,
        _ => true,
    };

    public void AddMetadata(string folder, string name, byte[] value) =>
        Metadata.Add(new(folder, name.ToLowerInvariant(), MessageDigester.OfValue(value)));

    public void AddUnreadable(string item, string name, string detail) =>
        Findings.Add(new(Difference.Unreadable, item, name, detail));

    public void AddLeftOut(string item, string name, string explanation) =>
        Findings.Add(new(Difference.Missing, item, name, "It was not compared.") { Explanation = explanation });
}

/// <param name="name">The name in the form of this server.</param>
/// <param name="path">The name by which the folder's reader opens it.</param>
internal sealed class InventoryFolder(string name, string path)
{
    public string Name => name;

    public string Path => path;

    public string? SpecialUse { get; init; }

    /// <summary>0 if it is unknown.</summary>
    public uint UidValidity { get; set; }

    /// <summary>0 if it is unknown.</summary>
    public uint UidNext { get; set; }

    /// <summary>False if the special use is guessed from the name.</summary>
    public bool IsUseDeclared { get; init; }

    /// <summary>True if Dovecot has stored an order for POP3, which can differ from that of the UIDs.</summary>
    public bool HasPop3Order { get; set; }

    /// <summary>Null if the source has no access control list for the folder.</summary>
    public List<ListedRights>? Acl { get; set; }

    /// <summary>Null if the source does not record subscriptions.</summary>
    public bool? IsSubscribed { get; init; }

    /// <summary>True for a folder that claims to show only the messages of other folders.</summary>
    public bool IsVirtual { get; set; }

    /// <summary>The name without the prefix, if the folder is not in the first IMAP namespace.</summary>
    public string? NameInNamespace { get; init; }
}

/// <param name="uid">0 if it is unknown.</param>
/// <param name="version">Identifies the content on its side, so that a digest can be used again.</param>
internal sealed class InventoryMessage(InventoryFolder folder, uint uid, string version)
{
    public InventoryFolder Folder => folder;

    public uint Uid => uid;

    public string Version => version;

    /// <summary>The path below the folder, in a Maildir.</summary>
    public string? File { get; init; }

    /// <summary>The message's number, in a MailCluster.</summary>
    public long Number { get; init; }

    /// <summary>The size in the listing, which may be wrong.</summary>
    public long ListedOctets { get; init; }

    /// <summary>The result of <see cref="FlagsOf"/>, or null if the source contradicts itself.</summary>
    public string? Flags { get; set; }

    /// <summary>The arrival date in Unix seconds, or null if it is unknown.</summary>
    public long? Date { get; init; }

    /// <summary>The POP3 unique-id, or null if it is unknown.</summary>
    public string? UniqueId { get; init; }

    /// <summary>True if Dovecot has saved the unique-id, so that it does not depend on the format.</summary>
    public bool IsUniqueIdSaved { get; init; }

    /// <summary>The time of delivery in the name of a Maildir file, in Unix seconds, or 0.</summary>
    public long NamedTime { get; init; }

    public bool HasChangedFlags { get; init; }

    public MessageDigest? Digest { get; set; }

    /// <summary>Why the message cannot be read.</summary>
    public string? Fault { get; set; }

    public string Name => $"{folder.Name}, {File ?? FormattableString.Invariant($"UID {uid}")}";

    /// <summary>Flags and keywords are case-insensitive (RFC 9051 §2.3.2).</summary>
    public static string FlagsOf(IEnumerable<string> flags) => string.Join(
        ' ', flags.Select(static flag => flag.ToLowerInvariant()).Distinct().Order(StringComparer.Ordinal));
}
