namespace MailCluster.Integration.Support;

internal static class ClientPause
{
    /// <summary>
    /// Waits after an attempt that achieved nothing. Clients that repeat it at once take the CPU time that the nodes
    /// need to recover and to serve the other clients.
    /// </summary>
    public static void BeforeRetry()
    {
        using ManualResetEventSlim never = new(initialState: false, spinCount: 0);
        never.Wait(TimeSpan.FromMilliseconds(100));
    }
}
