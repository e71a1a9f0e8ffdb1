using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Cluster;

/// <summary>Lets a restarted node prove that its previous process has exited (decision 72).</summary>
internal interface IIncarnationRecord
{
    /// <summary>Returns true only if no process can still serve as this incarnation.</summary>
    bool HasEnded(string cluster, NodePeer incarnation);

    /// <summary>Records this process's incarnation for its successor. Repeating the call costs nothing.</summary>
    void Save(string cluster, NodePeer incarnation);
}
