namespace MailCluster.Integration.Support;

/// <summary>Ends the idle node processes after the last test, and removes their networks.</summary>
public sealed class SharedProcesses : IDisposable
{
    public void Dispose()
    {
        NodeProcess.EndIdle();
        NodeNetwork.RemoveLasting();
    }
}
