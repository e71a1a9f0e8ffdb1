using Google.Protobuf;
using Google.Protobuf.Collections;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;

namespace MailCluster.Frontend.Cluster;

/// <summary>
/// A bounded queue of serialised frames for one peer, needed because Akka's own buffer is unbounded. Any thread may
/// append; the link's actor takes.
/// </summary>
/// <param name="octetsMax">Maximum bytes in each of the two queues (requests and bulk data).</param>
internal sealed class FrameQueue(int octetsMax, int framesMax)
{
    /// <summary>Target size of a pack. Its last frame may make it twice as large.</summary>
    private const int PackOctets = 64 * 1024;

    private readonly Lock _gate = new();
    private readonly Lane _asks = new();
    private readonly Lane _bulk = new();
    private bool _isAwake;

    /// <summary>Queues a frame. Returns false if its queue is full.</summary>
    /// <param name="wakes">True if the link's actor is idle and the caller must wake it.</param>
    public bool TryAppend(ByteString frame, LinkLane lane, out bool wakes)
    {
        lock (_gate)
        {
            var frames = lane == LinkLane.Asks ? _asks : _bulk;
            if (frames.Queue.Count >= framesMax || frames.Octets + frame.Length > octetsMax)
            {
                wakes = false;
                return false;
            }

            frames.Queue.Enqueue(frame);
            frames.Octets += frame.Length;
            wakes = !_isAwake;
            _isAwake = true;
            return true;
        }
    }

    /// <summary>
    /// Takes the next pack, requests before bulk frames. Returns null if nothing can be sent; the next appended frame
    /// then wakes the actor.
    /// </summary>
    /// <param name="room">Whether the link has room; bulk frames are taken only then.</param>
    public Pack? Take(bool room, out int octets)
    {
        lock (_gate)
        {
            var pack = new Pack();
            octets = _asks.Move(pack.Asks, PackOctets);
            if (room && octets < PackOctets)
            {
                octets += _bulk.Move(pack.Bulk, PackOctets - octets);
            }

            if (pack.Asks.Count + pack.Bulk.Count > 0)
            {
                return pack;
            }

            // Go idle even if bulk frames are waiting for room, so that a new request wakes the actor.
            _isAwake = false;
            return null;
        }
    }

    private sealed class Lane
    {
        public Queue<ByteString> Queue { get; } = new();

        public int Octets { get; set; }

        public int Move(RepeatedField<ByteString> to, int most)
        {
            var moved = 0;
            while (moved < most && Queue.TryDequeue(out var frame))
            {
                to.Add(frame);
                moved += frame.Length;
            }

            Octets -= moved;
            return moved;
        }
    }
}
