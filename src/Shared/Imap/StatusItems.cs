using System.Buffers;
using System.Collections.Immutable;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Shared.Imap;

/// <summary>The data items that STATUS requests for a folder (RFC 9051 §6.3.11).</summary>
internal sealed class StatusItems(ImmutableArray<string> names)
{
    private static readonly ImmutableArray<string> Known =
    [
        "MESSAGES", "RECENT", "UIDNEXT", "UIDVALIDITY", "UNSEEN", "DELETED", "SIZE", "HIGHESTMODSEQ", "APPENDLIMIT", "MAILBOXID",
    ];

    /// <summary>Parses "(" status-att *(SP status-att) ")". Returns null on a syntax error.</summary>
    public static StatusItems? Read(ref ImapArguments arguments)
    {
        var names = ImmutableArray.CreateBuilder<string>();
        if (!arguments.TryTake((byte)'('))
        {
            return null;
        }

        do
        {
            if (!arguments.TryTakeAtom(out var name) || !Known.Contains(name.ToUpperInvariant()))
            {
                return null;
            }

            names.Add(name.ToUpperInvariant());
        }
        while (arguments.TryTakeSpace());
        return arguments.TryTake((byte)')') ? new([.. names.Distinct()]) : null;
    }

    public bool HasModSeq => names.Contains("HIGHESTMODSEQ");

    /// <summary>At least one item needs the folder's message counts.</summary>
    public bool NeedsCounts =>
        names.Any(static name => name is "MESSAGES" or "RECENT" or "UNSEEN" or "DELETED" or "SIZE");

    public void Write(IBufferWriter<byte> output, FolderRow folder, bool isUtf8, long appendLimit)
    {
        output.Say("* STATUS ");
        output.SayFolder(folder.Name, isUtf8);
        var before = " (";
        foreach (var name in names)
        {
            output.Say($"{before}{name} ");
            before = " ";
            if (name == "MAILBOXID")
            {
                output.Say($"({ObjectIds.Of(folder, folder.UidValidity)})");
                continue;
            }

            output.Say(name switch
            {
                "MESSAGES" => folder.Counts!.Messages,
                "RECENT" => folder.Counts!.Recent,
                "UIDNEXT" => folder.UidNext.Value,
                "UIDVALIDITY" => folder.UidValidity.Value,
                "UNSEEN" => folder.Counts!.Unseen,
                "DELETED" => folder.Counts!.Deleted,
                "SIZE" => folder.Counts!.Octets,
                "HIGHESTMODSEQ" => folder.HighestModSeq.Value,
                _ => appendLimit,
            });
        }

        output.Say(")\r\n");
    }
}
