using MailCluster.Remote.Doors;
using MailCluster.Shared.Doors;

namespace MailCluster.Frontend.Edge.Doors;

/// <summary>A connection on which an old server has accepted a client's login.</summary>
internal sealed class Passage(DoorConnection connection, DoorResult result, DoorLoad.Slot slot) : IDisposable
{
    public DoorConnection Connection => connection;

    public DoorResult Login => result;

    public void Dispose()
    {
        connection.Dispose();
        slot.Dispose();
    }
}
