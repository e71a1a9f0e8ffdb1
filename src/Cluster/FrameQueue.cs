using Google.Protobuf;
using Google.Protobuf.Collections;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;

namespace MailCluster.Frontend.Cluster;

/// <summary>
/// Frames for one peer, serialised already, that Akka has not got yet: its own buffer has no bound. Any thread appends,
/// the link's actor takes.
/// </summary>
/// <param name="octetsMax">Most octets that may wait in each lane.</param>
internal sealed class FrameQueue(int octetsMax, int framesMax)
{
    /// <summary>A pack goes when it has so much; its last frame may make it twice as large.</summary>
    private const int PackOctets = 64 * 1024;

    private readonly Lock _gate = new();
    private readonly Lane _asks = new();
    private readonly Lane _bulk = new();
    private bool _isAwake;

    /// <summary>False: the lane is at its bound.</summary>
    /// <param name="wakes">The actor sleeps and is to be told.</param>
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
    /// Asks as long as there are any, then bulk. Null: nothing can go; the next frame wakes the actor.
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

            // Also when bulk frames wait for room: a new ask must not wait with them.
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
