namespace MailCluster.LoadTest.Scenarios;

internal static class ClientKinds
{
    /// <summary>Returns false for abusive clients, which a server is right to refuse.</summary>
    public static bool IsOrdinary(this ClientKind kind) =>
        kind is not (ClientKind.Idle or ClientKind.Slow or ClientKind.Hostile);
}
