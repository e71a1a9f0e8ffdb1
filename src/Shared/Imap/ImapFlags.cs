using System.Buffers;
using System.Collections.Immutable;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Shared.Imap;

/// <summary>Parses and writes the names of flags (RFC 9051 §2.3.2).</summary>
public static class ImapFlags
{
    private static readonly ImmutableArray<(string Name, MessageAttributes Flag)> Names =
    [
        ("Answered", MessageAttributes.Answered), ("Flagged", MessageAttributes.Flagged),
        ("Deleted", MessageAttributes.Deleted), ("Seen", MessageAttributes.Seen), ("Draft", MessageAttributes.Draft),
    ];

    /// <summary>Returns the system flag with this name, or None if it is unknown or cannot be set.</summary>
    public static MessageAttributes Find(string name) =>
        Names.FirstOrDefault(entry => entry.Name.Equals(name, StringComparison.OrdinalIgnoreCase)).Flag;

    internal static IEnumerable<string> NamesOf(MessageAttributes flags) =>
        Names.Where(entry => (flags & entry.Flag) != 0).Select(static entry => "\\" + entry.Name);

    /// <summary>Writes a flag list such as "(\Seen $Forwarded)".</summary>
    public static void Write(
        IBufferWriter<byte> output, MessageAttributes flags, long keywords, ImmutableArray<string> names,
        bool isRecent = false) => Write(output, flags, new KeywordSet(keywords, null), names, isRecent);

    internal static void Write(
        IBufferWriter<byte> output, MessageAttributes flags, KeywordSet keywords, ImmutableArray<string> names,
        bool isRecent)
    {
        var isFirst = true;
        output.Say("(");
        if (isRecent)
        {
            Next("\\", "Recent");
        }

        foreach (var (name, flag) in Names)
        {
            if ((flags & flag) != 0)
            {
                Next("\\", name);
            }
        }

        foreach (var name in keywords.NamesIn(names))
        {
            Next("", name);
        }

        output.Say(")");

        void Next(string mark, string name)
        {
            output.Say(isFirst ? "" : " ");
            output.Say(mark);
            output.Say(name);
            isFirst = false;
        }
    }
}
