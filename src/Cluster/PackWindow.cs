using MailCluster.Actors.Cluster.Wire;

namespace MailCluster.Frontend.Cluster;

/// <summary>
/// Sequence numbers and flow control for one link. Akka.Remote can lose messages and buffers without limit, so packs
/// are numbered to detect loss, and the bytes that the peer has not acknowledged are limited.
/// </summary>
/// <param name="peerSession">The peer's session id, which every pack carries.</param>
internal sealed class PackWindow(FrameQueue frames, ulong peerSession, LinkOptions options)
{
    private ulong _sentPacks;
    private ulong _receivedPacks;
    private ulong _sentOctets;
    private ulong _takenByPeer;
    private ulong _takenHere;
    private ulong _reportedTaken;

    /// <summary>True if enough bytes were received that an acknowledgement is due, even as an empty pack.</summary>
    public bool IsReportDue => _takenHere - _reportedTaken > (ulong)options.SentBulkMax / 4;

    /// <summary>Accounts for a received pack. Returns false if an earlier pack was lost.</summary>
    public bool TryReceive(Pack pack)
    {
        if (pack.Number != _receivedPacks + 1)
        {
            return false;
        }

        _receivedPacks++;
        _takenByPeer = pack.Taken;
        _takenHere += (ulong)(pack.Asks.Sum(static frame => frame.Length)
            + pack.Bulk.Sum(static frame => frame.Length));
        return true;
    }

    /// <summary>Returns the next pack of queued frames, or null if there are none or the window is full.</summary>
    public Pack? Next()
    {
        var underWay = _sentOctets - _takenByPeer;
        if (underWay >= (ulong)options.SentOctetsMax
            || frames.Take(underWay < (ulong)options.SentBulkMax, out var octets) is not { } pack)
        {
            return null;
        }

        _sentOctets += (ulong)octets;
        return Numbered(pack);
    }

    /// <summary>Returns an empty pack, which serves as an acknowledgement.</summary>
    public Pack Empty() => Numbered(new Pack());

    private Pack Numbered(Pack pack)
    {
        (pack.Session, pack.Number, pack.Taken) = (peerSession, ++_sentPacks, _takenHere);
        _reportedTaken = _takenHere;
        return pack;
    }
}
