using MailCluster.Actors.Cluster;
using MailCluster.Shared.Cluster;
using MailCluster.Testing.Cluster;

namespace MailCluster.Simulation;

/// <summary>A node's data directory, with the locked file that proves the end of a process (decision 72).</summary>
internal sealed class DataDirectory(World world)
{
    private SimulatedProcess? _holder;
    private Entry? _entry;

    /// <summary>Returns a copy, as on another volume or machine. It has the content, but a lock of its own.</summary>
    public DataDirectory Copy() => new(world) { _entry = _entry };

    /// <summary>Returns null while another process has the lock, also if that one is paused.</summary>
    public IIncarnationRecord? TryLock(SimulatedProcess process)
    {
        if (_holder is { IsDead: false } && _holder != process)
        {
            return null;
        }

        _holder = process;
        return new LockedFile(world, this, _entry);
    }

    private sealed record Entry(DataDirectory Lock, NodePeer Incarnation);

    private sealed class LockedFile(World world, DataDirectory directory, Entry? previous) : IIncarnationRecord
    {
        public bool HasEnded(string cluster, NodePeer incarnation)
        {
            var isSameLock = previous?.Lock == directory || world.Planted == Planted.CopyProvesDeath;
            if (!isSameLock || previous?.Incarnation != incarnation)
            {
                return false;
            }

            world.Count("proved deaths");
            return true;
        }

        public void Save(string cluster, NodePeer incarnation) => directory._entry = new(directory, incarnation);
    }
}
