using MailCluster.Actors.Cluster.Wire;

namespace MailCluster.Frontend.Cluster;

/// <summary>
/// Numbers the packs of one link and bounds the octets under way. Akka.Remote delivers at most once, and buffers
/// without a bound what it is told: the numbers show a loss, and the peer's count of what it took makes room.
/// </summary>
/// <param name="peerSession">The peer's session, which every pack to it names.</param>
internal sealed class PackWindow(FrameQueue frames, ulong peerSession, LinkOptions options)
{
    private ulong _sentPacks;
    private ulong _receivedPacks;
    private ulong _sentOctets;
    private ulong _takenByPeer;
    private ulong _takenHere;
    private ulong _reportedTaken;

    /// <summary>So much was taken since the last pack that the peer should hear of it, even by an empty one.</summary>
    public bool IsReportDue => _takenHere - _reportedTaken > (ulong)options.SentBulkMax / 4;

    /// <summary>False: a pack before this one is lost.</summary>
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

    /// <summary>The frames that wait, as the next pack. Null: there are none, or no room for them.</summary>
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

    /// <summary>The next pack, without frames.</summary>
    public Pack Empty() => Numbered(new Pack());

    private Pack Numbered(Pack pack)
    {
        (pack.Session, pack.Number, pack.Taken) = (peerSession, ++_sentPacks, _takenHere);
        _reportedTaken = _takenHere;
        return pack;
    }
}
