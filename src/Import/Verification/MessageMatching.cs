using MailCluster.Admin.Migration.Inventories;

namespace MailCluster.Import.Verification;

internal readonly record struct MessagePair(InventoryMessage Source, InventoryMessage Here);

/// <summary>Pairs the readable messages of both sides one to one, so that identical copies are counted.</summary>
internal sealed class MessageMatching
{
    private readonly bool _withContent;

    public MessageMatching(Inventory source, Inventory here, bool withContent)
    {
        (_withContent, Targets) = (withContent, FolderMatching.Of(source, here));
        OnlyAtSource = source.Messages.FindAll(static each => each.Digest is not null && !each.Folder.IsVirtual);
        OnlyHere = here.Messages.FindAll(static each => each.Digest is not null);

        // Among identical copies, the UID, the date and the flags decide.
        Equal =
        [
            .. Pair(each => (PlaceOf(each), KeyOf(each), UidOf(each), each.Flags)),
            .. Pair(each => (PlaceOf(each), KeyOf(each), each.Flags, each.Date)),
            .. Pair(each => (PlaceOf(each), KeyOf(each), each.Flags)),
            .. Pair(each => (PlaceOf(each), KeyOf(each), UidOf(each))),
            .. Pair(each => (PlaceOf(each), KeyOf(each))),
        ];
        OtherBody = Pair(each => (PlaceOf(each), each.Digest!.Header, UidOf(each)));
        OtherFolder = Pair(KeyOf);
        OtherBody.AddRange(Pair(each => (PlaceOf(each), each.Digest!.Header)));
        OtherHeader = Pair(each => (PlaceOf(each), UidOf(each)));
    }

    /// <summary>The folders here, by the folders of the source.</summary>
    public Dictionary<InventoryFolder, InventoryFolder> Targets { get; }

    /// <summary>The pairs that can differ only in their flags, dates and ids.</summary>
    public List<MessagePair> Equal { get; }

    public List<MessagePair> OtherFolder { get; }

    /// <summary>The pairs with the same header, and another size or content.</summary>
    public List<MessagePair> OtherBody { get; }

    /// <summary>The pairs that have only their UID in common.</summary>
    public List<MessagePair> OtherHeader { get; }

    public List<InventoryMessage> OnlyAtSource { get; }

    public List<InventoryMessage> OnlyHere { get; }

    public static (uint Validity, uint Uid) UidOf(InventoryMessage message) =>
        (message.Folder.UidValidity, message.Uid);

    public MessageDigest KeyOf(InventoryMessage message) =>
        _withContent || message.Digest!.Content is null ? message.Digest! : message.Digest with { Content = null };

    /// <summary>Returns the folder here in which a message of either side belongs.</summary>
    public InventoryFolder PlaceOf(InventoryMessage message) =>
        Targets.GetValueOrDefault(message.Folder, message.Folder);

    private List<MessagePair> Pair<TKey>(Func<InventoryMessage, TKey> keyOf)
        where TKey : notnull
    {
        var waiting = OnlyHere.GroupBy(keyOf)
            .ToDictionary(static same => same.Key, static same => new Queue<InventoryMessage>(same));
        List<MessagePair> pairs = [];
        foreach (var message in OnlyAtSource)
        {
            if (waiting.TryGetValue(keyOf(message), out var same) && same.TryDequeue(out var partner))
            {
                pairs.Add(new(message, partner));
            }
        }

        OnlyAtSource.RemoveAll(pairs.Select(static pair => pair.Source).ToHashSet().Contains);
        OnlyHere.RemoveAll(pairs.Select(static pair => pair.Here).ToHashSet().Contains);
        return pairs;
    }
}
