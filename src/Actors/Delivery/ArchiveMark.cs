using System.Text;
using MailCluster.Shared.Mime;

namespace MailCluster.Actors.Delivery;

/// <summary>
/// The field by which a server tells its relay host that the tenant's archive has the message. Each server puts its
/// Received field above what it has received, so a sender cannot place the mark above that of a trusted server.
/// </summary>
internal static class ArchiveMark
{
    public static ReadOnlySpan<byte> Field => "X-MailCluster-Handled: yes\r\n"u8;

    /// <param name="head">The start of a message that has this server's Received field.</param>
    public static bool IsFromClient(ReadOnlySpan<byte> head)
    {
        for (var hops = 0; hops < 2 && HeaderSection.FieldLength(head) is > 0 and var length; head = head[length..])
        {
            if (head.StartsWith(Field))
            {
                return true;
            }

            hops += Ascii.EqualsIgnoreCase(HeaderSection.NameOf(head), "Received"u8) ? 1 : 0;
        }

        return false;
    }
}
