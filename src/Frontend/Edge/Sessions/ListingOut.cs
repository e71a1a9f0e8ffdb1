using System.IO.Pipelines;
using MailCluster.Messages;
using MailCluster.Shared.Pop3;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>The lines of LIST or UIDL, written straight from the snapshot.</summary>
internal sealed class ListingOut(Pop3Listing listing) : IOutgoing
{
    private Pop3Listing _listing = listing;

    public bool Write(PipeWriter output)
    {
        while (output.UnflushedBytes < IOutgoing.UnflushedMax)
        {
            var isDone = _listing.Write(output.GetSpan(512), out var written);
            output.Advance(written);
            if (isDone)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>There is nothing to read, because the listing is in memory.</summary>
    public ValueTask<bool> ReadAsync() => new(true);
}
