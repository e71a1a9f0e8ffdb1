using System.Collections.Immutable;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Shared.Mailboxes;

/// <summary>A copy of a delivered message that a filter has assigned to a folder.</summary>
internal sealed record FiledCopy(FolderId Folder, MessageAttributes Flags, ImmutableArray<string> Keywords)
{
    /// <summary>The body with an edited header. Null stands for the delivered body.</summary>
    public MailboxCommand.Deliver? Edited { get; init; }

    public PutMessage ToMessage(MailboxCommand.Deliver delivered, DateTimeOffset now)
    {
        var (body, octets, wireOctets, traits, _) = Edited ?? delivered;
        return new(
            body, octets, wireOctets, traits & ~MessageTraits.Junk, now.ToUnixTimeMilliseconds(), Flags, Keywords);
    }
}
