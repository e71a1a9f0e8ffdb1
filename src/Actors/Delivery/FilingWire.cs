using System.Collections.Immutable;
using Google.Protobuf;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Actors.Delivery;

/// <summary>Encodes the folders, flags and delivery fields of each copy, for the mailboxes' owner.</summary>
internal static class FilingWire
{
    public static ByteString Write(MailboxCommand.Deliver command)
    {
        if (command is { Filings: null, Fields: null })
        {
            return ByteString.Empty;
        }

        var list = new FilingList();
        foreach (var (mailbox, fields) in command.Fields ?? ImmutableDictionary<MailboxId, string>.Empty)
        {
            list.DeliveryFields[mailbox.Value] = fields;
        }

        var filings = command.Filings ?? ImmutableDictionary<MailboxId, ImmutableArray<FiledCopy>>.Empty;
        list.Copies.AddRange(filings.SelectMany(static filing => filing.Value, static (filing, copy) => new Filing
        {
            Mailbox = filing.Key.Value,
            Folder = copy.Folder.Value,
            Flags = (int)copy.Flags,
            Keywords = { copy.Keywords },
        }));
        return list.ToByteString();
    }

    public static Dictionary<MailboxId, string>? ReadFields(ByteString bytes) =>
        bytes.IsEmpty || FilingList.Parser.ParseFrom(bytes).DeliveryFields is not { Count: > 0 } fields ? null
        : fields.ToDictionary(static each => new MailboxId(each.Key), static each => each.Value);

    public static Dictionary<MailboxId, ImmutableArray<FiledCopy>>? Read(ByteString bytes) => bytes.IsEmpty ? null
        : FilingList.Parser.ParseFrom(bytes).Copies.GroupBy(static copy => copy.Mailbox).ToDictionary(
            static copies => new MailboxId(copies.Key),
            static copies => copies.Select(static copy => new FiledCopy(
                new FolderId(copy.Folder), (MessageAttributes)copy.Flags, [.. copy.Keywords])).ToImmutableArray());
}
