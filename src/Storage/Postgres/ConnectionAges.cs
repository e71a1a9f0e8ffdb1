namespace MailCluster.Storage.Postgres;

/// <summary>
/// Tells the holders of connections when to replace the old ones. That happens only right after a prompt login, so a
/// node keeps the connections that work while the server is slow or refuses new ones (decision 73).
/// </summary>
internal sealed class ConnectionAges(TimeSpan lifetime)
{
    public static readonly TimeSpan PromptLogin = TimeSpan.FromSeconds(3);

    private long _lastExpiry = Now;

    /// <summary>Raised when <see cref="IsTooOld"/> may have become true. A handler must not block.</summary>
    public event Action? Expired;

    public static long Now => TimeProvider.System.GetTimestamp();

    public long LastExpiry => Volatile.Read(ref _lastExpiry);

    /// <param name="opened">The value of <see cref="Now"/> when the connection was opened.</param>
    public bool IsTooOld(long opened) => TimeProvider.System.GetElapsedTime(opened, LastExpiry) > lifetime;

    public void Expire()
    {
        Volatile.Write(ref _lastExpiry, Now);
        Expired?.Invoke();
    }
}
