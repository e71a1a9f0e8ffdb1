using System.Collections.Immutable;
using Google.Protobuf;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Actors.Delivery;

/// <summary>Encodes the folders and flags that filters have chosen, for the node that owns the mailboxes.</summary>
internal static class FilingWire
{
    public static ByteString Write(MailboxCommand.Deliver command)
    {
        if (command.Filings is not { } filings)
        {
            return ByteString.Empty;
        }

        var list = new FilingList();
        list.Copies.AddRange(filings.SelectMany(static filing => filing.Value, static (filing, copy) => new Filing
        {
            Mailbox = filing.Key.Value,
            Folder = copy.Folder.Value,
            Flags = (int)copy.Flags,
            Keywords = { copy.Keywords },
        }));
        return list.ToByteString();
    }

    public static Dictionary<MailboxId, ImmutableArray<FiledCopy>>? Read(ByteString bytes) => bytes.IsEmpty ? null
        : FilingList.Parser.ParseFrom(bytes).Copies.GroupBy(static copy => copy.Mailbox).ToDictionary(
            static copies => new MailboxId(copies.Key),
            static copies => copies.Select(static copy => new FiledCopy(
                new FolderId(copy.Folder), (MessageAttributes)copy.Flags, [.. copy.Keywords])).ToImmutableArray());
}
